# For an application's Compose project that includes docker-compose.yml. A service that extends
# `setup` waits for the brokers, runs the lines of its `command` as admin, and ends.
# docs/container.md shows such a project.
services:
  setup:
    image: ${MILLRACE_IMAGE:-millrace:${COMPOSE_PROJECT_NAME}}
    pull_policy: never
    entrypoint: [sh, -ec]
    user: root # a new volume belongs to root
    environment: {XDG_CONFIG_HOME: /etc/millrace/secrets/.config, MILLRACE_PROFILE: admin}
    depends_on:
      broker-1: {condition: service_healthy}
      broker-2: {condition: service_healthy}
      broker-3: {condition: service_healthy}
    healthcheck: {disable: true}
    tmpfs: /var/lib/millrace # else each run leaves an empty volume behind
    volumes: ["secrets-1:/etc/millrace/secrets:ro"]
