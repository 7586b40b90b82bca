"""The kinds of plays that a seed can draw. `--kind` chooses one.

Each but the first is a folder of that name, with two modules. `plan` has `draw(seed)`, and touches
nothing. What it returns is `Drawn`. `play` runs inside the world, and has a class like `play.Play`:
it takes the plan and the programs, and has `story`, `run()`, `summary()` and `nodes()`.
"""
import importlib
from collections.abc import Sequence
from types import ModuleType
from typing import Any, Protocol

KINDS = ("cluster", "operating", "sites")


class Drawn(Protocol):
    @property
    def released(self) -> Any:
        """Is true if a node runs the last release."""

    @property
    def acts(self) -> Sequence[Any]:
        """Each has `steps`, and each of those a `number`."""

    def numbers(self) -> list[int]: ...

    def only(self, numbers: list[int]) -> "Drawn": ...


def module(kind: str, name: str) -> ModuleType:
    return importlib.import_module(name if kind == KINDS[0] else f"{kind}.{name}")


def draw(kind: str, seed: int) -> Drawn:
    drawn: Drawn = module(kind, "plan").draw(seed)
    return drawn
