# SPDX-License-Identifier: Apache-2.0
"""Makes the modules of the other tests importable."""
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [os.path.join(ROOT, "tests", part) for part in ("operator", "soak", "chaos", "conformance", "e2e")]
