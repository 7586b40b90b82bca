"""Two sites in one world. README.md explains the play."""
