# Replaces ../compose-image.yml for docker-compose 1.29. README.md says why.
services:
  image:
    build: {context: ../.., dockerfile: deploy/Dockerfile}
