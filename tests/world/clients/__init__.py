"""Clients that work throughout a seed, and the checks of what they saw. README.md explains them."""
from .history import Write
from .workload import KINDS, NODE_SETTINGS, ClientPlan, Clients

__all__ = ["KINDS", "NODE_SETTINGS", "ClientPlan", "Clients", "Write"]
