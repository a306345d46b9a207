# The configuration of the Covey node that systemd runs.
#
#   man covey.yaml             describes every key; "covey config explain KEY" describes one
#   covey config default       prints a file with all keys and their defaults
#   covey ctl reload           takes over a change, and says what needs a restart
node:
  data_dir: /var/lib/covey
  ctl_socket: /run/covey/ctl.sock
  pid_file: /run/covey/covey.pid

# Many clients give up after a refusal, but come back after a closed connection.
mqtt.temporary_refusal: close

# Only programs on this machine can connect, and they need no password. To let others in, make a user, and remove the
# "#" from the lines below:
#
#   covey passwd create --file /etc/covey/users alice && chown covey: /etc/covey/users
#
#authentication:
#  password_file: /etc/covey/users
#listeners:
#  tcp:
#    default:
#      bind: "0.0.0.0:1883"
