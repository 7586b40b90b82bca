"""Loads the fixtures for tests that start their own clusters."""
pytest_plugins = ["cluster_fixtures"]
