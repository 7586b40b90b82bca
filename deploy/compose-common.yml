# What the services of docker-compose.yml extend. Those of this file do not run themselves.
services:
  broker:
    extends: {service: image}
    env_file: [compose-settings.env]
    environment:
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: INSIDE://:19092,OUTSIDE://:9092,CONTROLLER://:10092
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:10092,2@broker-2:10092,3@broker-3:10092
      KAFKA_HTTP_LISTENER: http://:9644
      MILLRACE_REGISTRY: ${MILLRACE_REGISTRY:-off}
    volumes: [tier:/mnt/tier]
    depends_on:
      secrets: {condition: service_completed_successfully}
    restart: unless-stopped
    stop_grace_period: 90s
    healthcheck: {test: [CMD, docker-healthcheck], interval: 5s, timeout: 4s, start_period: 30s}
    logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

  # Compose has no conditions. So below, a variable chooses the service that is extended.

  # The default image is in no registry, and each project has its own. An image that MILLRACE_IMAGE
  # names has no pull_policy, because `docker compose pull` would skip it even with `missing`.
  image: {extends: {service: "image-is${MILLRACE_IMAGE:+-not}-default"}}
  image-is-default: {image: "millrace:${COMPOSE_PROJECT_NAME}", pull_policy: never}
  image-is-not-default: {image: "${MILLRACE_IMAGE:-}"}

  # Brokers 1 to 3 publish the schema registry only while it is on.
  broker-1: {extends: {service: "registry-${MILLRACE_REGISTRY:-off}-1"}}
  broker-2: {extends: {service: "registry-${MILLRACE_REGISTRY:-off}-2"}}
  broker-3: {extends: {service: "registry-${MILLRACE_REGISTRY:-off}-3"}}
  registry-off-1: {extends: {service: broker}}
  registry-off-2: {extends: {service: broker}}
  registry-off-3: {extends: {service: broker}}
  registry-on-1:
    extends: {service: broker}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_REGISTRY_PORT:-8081}:8081"]
  registry-on-2:
    extends: {service: broker}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_REGISTRY_PORT_2:-8092}:8081"]
  registry-on-3:
    extends: {service: broker}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_REGISTRY_PORT_3:-8093}:8081"]
