"""What a check reports."""
from typing import NamedTuple


class Finding(NamedTuple):
    rule: str  # a short, stable name; README.md lists them
    text: str
