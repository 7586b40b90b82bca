"""Clients that work throughout a seed, and the checks of what they saw. README.md explains them."""
from .history import Work, Write
from .logins import LOGIN_PORT, LOGIN_SETTINGS
from .workload import KINDS, NODE_SETTINGS, ClientPlan, Clients

__all__ = ["KINDS", "LOGIN_PORT", "LOGIN_SETTINGS", "NODE_SETTINGS", "ClientPlan", "Clients",
           "Work", "Write"]
