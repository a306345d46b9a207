# SPDX-License-Identifier: Apache-2.0
"""What has been released stays usable: released.json may lack what the program has, never the other way round."""
import surface
from ctl_output import ctl_output
from harness import Case


class Released(Case):
    maxDiff = None

    def test_nothing_has_gone(self):
        self.needs_covey()
        released = surface.released()
        del released["ctl_output"]
        today = surface.surface()
        self.assertEqual({kind: [item for item in items if item not in today[kind]] for kind, items in released.items()},
                         {kind: [] for kind in released})
        self.assertGreater(min(len(items) for items in released.values()), 50)

    def test_commands_print_the_same(self) -> None:
        self.needs_covey()
        self.assertMultiLineEqual("".join(surface.released()["ctl_output"]), "".join(ctl_output()))
