# SPDX-License-Identifier: Apache-2.0
"""paho_defaults.py PORT TOPIC: a persistent subscriber with Paho's defaults, which prints each payload."""
import sys

import paho.mqtt.client as paho

client = paho.Client("paho", clean_session=False)
client.on_connect = lambda c, *_: c.subscribe(sys.argv[2], 1)
client.on_message = lambda _c, _u, message: print(message.payload.decode(), flush=True)
client.connect("127.0.0.1", int(sys.argv[1]))
client.loop_forever()
