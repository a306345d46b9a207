# SPDX-License-Identifier: Apache-2.0
"""The commands of the tutorial work, print what it shows, and leave a cluster that refuses strangers."""
from harness import Case
from tutorial import Tutorial, blocks


class ThreeMachines(Case):
    def test_the_tutorial_works_as_written(self) -> None:
        self.needs_covey()
        tutorial = Tutorial(self)
        printed = tutorial.follow()
        refusal, message = blocks("text")
        self.assertEqual(printed.count(refusal), 1, printed)
        self.assertIn(message, printed)
        for host in ("10.0.0.2", "10.0.0.3"):
            publish = f"! mosquitto_pub -h {host} --cafile ~/certs/ca.pem -t sensors/sensor-1/t -m 1"
            self.assertIn("not authorised", tutorial.type_in(0, publish))
            self.assertIn("bad user name or password", tutorial.type_in(0, f"{publish} -u sensor-1 -P wrong"))
