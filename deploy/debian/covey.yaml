# The configuration of the Covey node that systemd runs. You rarely need to edit it.
#
# So far, only programs on this machine can connect, and they need no password. To let devices in, open the dashboard
# at http://127.0.0.1:18083/, as admin with the password in /var/lib/covey/admin_password. Or type:
#
#   covey ctl devices switch authentication on
#   covey ctl devices add alice                  # asks for the password
#   covey ctl config set listeners.tcp.default '{bind: "0.0.0.0:1883"}'
#
# Both ways apply at once, on all nodes of a cluster. A key in this file overrides them on this node. Use the file for
# keys that need a restart or name a file:
#
#   man covey.yaml             describes every key; "covey config explain KEY" describes one
#   covey config default       prints a file with all keys and their defaults
#   covey ctl reload           applies a change, and says what needs a restart
node:
  data_dir: /var/lib/covey
  ctl_socket: /run/covey/ctl.sock
  pid_file: /run/covey/covey.pid

# Many clients give up after a refusal, but come back after a closed connection.
mqtt.temporary_refusal: close
