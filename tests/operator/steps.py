# SPDX-License-Identifier: Apache-2.0
"""Registers all kinds of steps in plan.KINDS."""
import steps_access  # noqa: F401
import steps_costs  # noqa: F401
import steps_effects  # noqa: F401
import steps_messages  # noqa: F401
import steps_nodes  # noqa: F401
import steps_settings  # noqa: F401
import steps_tenants  # noqa: F401
