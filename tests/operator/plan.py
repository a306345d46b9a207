# SPDX-License-Identifier: Apache-2.0
"""The kinds of steps, and the steps that a seed stands for."""
import itertools
import random
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass
from typing import Any

SEEDS_PER_ROUND = 4     # so many seeds in a row, from 1 on, take each kind of step once
# down: a node has stopped before the step. stopping: it hands its partitions over meanwhile. restart: it restarts after the first change.
CIRCUMSTANCES = ("calm", "down", "stopping", "restart")
CALM_SHARE = 0.5

Action = Callable[[Any, random.Random], Awaitable[None]]


@dataclass(frozen=True)
class Kind:
    action: Action
    needs_all_nodes: bool
    limits_all_clients: bool    # the step suits only a cluster without other traffic than the fleet's


KINDS: dict[str, Kind] = {}


def step(needs_all_nodes: bool = False, limits_all_clients: bool = False) -> Callable[[Action], Action]:
    """Makes a function a kind of step. It leaves the cluster as it has found it, so any steps may follow each other."""
    def register(action: Action) -> Action:
        KINDS[action.__name__] = Kind(action, needs_all_nodes, limits_all_clients)
        return action
    return register


@dataclass(frozen=True)
class Step:
    kind: str
    circumstance: str
    seed: int       # of its nodes, users and values

    def __str__(self) -> str:
        return f"{self.kind}:{self.circumstance}:{self.seed}"


def parse(text: str) -> Step:
    kind, circumstance, seed = text.split(":")
    if kind not in KINDS or circumstance not in CIRCUMSTANCES:
        raise ValueError(text)
    return Step(kind, circumstance, int(seed))


def endless(seed: int) -> Iterator[Step]:
    """Every kind comes once before any comes again. The seeds of a round begin at different places of one order."""
    number, place = divmod(seed - 1, SEEDS_PER_ROUND)
    order, dice = random.Random(f"round {number}"), random.Random(f"steps {seed}")
    first = len(KINDS) * place // SEEDS_PER_ROUND
    while True:
        kinds = order.sample(sorted(KINDS), len(KINDS))
        for kind in kinds[first:] + kinds[:first]:
            is_calm = KINDS[kind].needs_all_nodes or dice.random() < CALM_SHARE
            yield Step(kind, "calm" if is_calm else dice.choice(CIRCUMSTANCES[1:]), dice.randrange(1000))


def of_seed(seed: int, count: int | None = None) -> list[Step]:
    """By default, the seed's share of its round."""
    place = (seed - 1) % SEEDS_PER_ROUND
    share = len(KINDS) * (place + 1) // SEEDS_PER_ROUND - len(KINDS) * place // SEEDS_PER_ROUND
    return list(itertools.islice(endless(seed), count or share))


def shortened(steps: list[Step], fails: Callable[[list[Step]], bool]) -> list[Step]:
    """Leaves out ever smaller runs of steps while the rest still fails. The last step is the one that has failed, and stays."""
    size = len(steps) - 1
    while size:
        at = 0
        while at < len(steps) - 1:
            rest = steps[:at] + steps[min(at + size, len(steps) - 1):]
            steps, at = (rest, at) if fails(rest) else (steps, at + size)
        size //= 2
    return steps
