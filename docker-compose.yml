# A cluster of three to nine Millrace brokers. docs/container.md has the details.
#
#   docker compose up -d                      start three brokers
#   docker compose run --rm cli topic list    the command line, logged in as admin
#   deploy/compose add                        add a broker; `remove` drains and removes one
#   docker compose down                       stop; with --volumes, also delete the data
#
#   clients on this machine             127.0.0.1:9092, 9093, 9094, …
#   clients in containers               broker-1:19092, broker-2:19092, …
#   the console and metrics             http://127.0.0.1:9644, 9652 or 9653
#   the password of admin   docker compose exec broker-1 cat /etc/millrace/secrets/admin.password
#   of the user metrics     docker compose exec broker-1 cat /etc/millrace/secrets/metrics.password
#
# Set a variable for one `up`, and it is remembered. If `up` fails: docker compose logs secrets
#
#   MILLRACE_SECURITY=off                       no TLS, no logins: everybody may do everything
#   MILLRACE_TIER=on                            topics can keep older records in a shared volume
#   MILLRACE_REGISTRY=on                        a schema registry on the ports 8081, 8092 and 8093
#   MILLRACE_PORT=9192                          instead of 9092; MILLRACE_PORT_2 for 9093, and so on
#   MILLRACE_HOST=NAME MILLRACE_BIND=0.0.0.0    for clients on other machines

x-image: &image
  extends:
    file: &choices # deploy/compose-registry.yml; deploy/compose-1.29/README.md explains the detour
      deploy/x${MILLRACE_UNSET:-${MILLRACE_UNSET:+/../compose-1.29/x}}/../compose-registry.yml
    service: image

x-broker: &broker
  <<: *image
  extends: {file: *choices, service: "registry-${MILLRACE_REGISTRY:-off}"}
  depends_on:
    secrets: {condition: service_completed_successfully}
  restart: unless-stopped
  stop_grace_period: 90s
  healthcheck: {test: [CMD, docker-healthcheck], interval: 5s, timeout: 4s, start_period: 30s}
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-environment: &environment
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_LISTENERS: INSIDE://:19092,OUTSIDE://:9092,CONTROLLER://:10092
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_HTTP_LISTENER: http://:9644
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:10092,2@broker-2:10092,3@broker-3:10092
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_NUM_PARTITIONS: 6

x-added: &added
  <<: *environment
  KAFKA_PROCESS_ROLES: broker

services:
  broker-1:
    <<: *broker
    extends: {file: *choices, service: "registry-${MILLRACE_REGISTRY:-off}-1"}
    build: &build {context: ., dockerfile: deploy/Dockerfile} # two builds of one tag can collide
    hostname: broker-1
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-1:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT:-9092}
    ports:
      - "${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT:-9092}:9092"
      - "127.0.0.1:${MILLRACE_CONSOLE:-9644}:9644"
    volumes: [data-1:/var/lib/millrace, "secrets-1:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-2:
    <<: *broker
    extends: {file: *choices, service: "registry-${MILLRACE_REGISTRY:-off}-2"}
    hostname: broker-2
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-2:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_2:-9093}
    ports:
      - "${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_2:-9093}:9092"
      - "127.0.0.1:${MILLRACE_CONSOLE_2:-9652}:9644"
    volumes: [data-2:/var/lib/millrace, "secrets-2:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-3:
    <<: *broker
    extends: {file: *choices, service: "registry-${MILLRACE_REGISTRY:-off}-3"}
    hostname: broker-3
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-3:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_3:-9094}
    ports:
      - "${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_3:-9094}:9092"
      - "127.0.0.1:${MILLRACE_CONSOLE_3:-9653}:9644"
    volumes: [data-3:/var/lib/millrace, "secrets-3:/etc/millrace/secrets:ro", tier:/mnt/tier]

  cli:
    <<: *image
    build: *build # it is run alone
    profiles: [cli]
    entrypoint: [millrace]
    environment:
      XDG_CONFIG_HOME: /etc/millrace/secrets/.config
      MILLRACE_PROFILE: admin
      MILLRACE_TEMPORARY_MOUNTS: /,/dev,/dev/shm,/var/lib/millrace # no backups are made there
    healthcheck: {disable: true}
    volumes: ["secrets-1:/etc/millrace/secrets:ro", ./millrace-backup:/backup]

  # Runs deploy/docker-setup before the brokers, and ends. It stores the choices, writes each
  # broker's certificate and settings, and restarts the brokers whose settings have changed.
  secrets:
    <<: *image
    entrypoint: [docker-setup]
    user: root
    network_mode: none
    healthcheck: {disable: true}
    environment: [
      MILLRACE_SECURITY, MILLRACE_TIER, MILLRACE_HOST, MILLRACE_BIND, MILLRACE_BIND_GIVEN,
      MILLRACE_IMAGE, MILLRACE_CONSOLE, MILLRACE_CONSOLE_2, MILLRACE_CONSOLE_3,
      MILLRACE_REGISTRY, MILLRACE_REGISTRY_PORT, MILLRACE_REGISTRY_PORT_2, MILLRACE_REGISTRY_PORT_3,
      MILLRACE_PORT, MILLRACE_PORT_2, MILLRACE_PORT_3, MILLRACE_PORT_4, MILLRACE_PORT_5,
      MILLRACE_PORT_6, MILLRACE_PORT_7, MILLRACE_PORT_8, MILLRACE_PORT_9,
      "PATH=/usr/local/bin:/usr/bin:/bin:/volumes/project/deploy"] # older images lack the script
    working_dir: /volumes
    tmpfs: /var/lib/millrace # else each run leaves an empty volume behind
    volumes: [
      .:/volumes/project, # for .env and millrace-backup
      clients:/volumes/clients, # has the CA's certificate, for applications
      data-1:/volumes/data-1, data-2:/volumes/data-2, data-3:/volumes/data-3,
      data-4:/volumes/data-4, data-5:/volumes/data-5, data-6:/volumes/data-6,
      data-7:/volumes/data-7, data-8:/volumes/data-8, data-9:/volumes/data-9,
      tier:/volumes/tier, secrets:/volumes/secrets, secrets-1:/volumes/secrets/node-1,
      secrets-2:/volumes/secrets/node-2, secrets-3:/volumes/secrets/node-3,
      secrets-4:/volumes/secrets/node-4, secrets-5:/volumes/secrets/node-5,
      secrets-6:/volumes/secrets/node-6, secrets-7:/volumes/secrets/node-7,
      secrets-8:/volumes/secrets/node-8, secrets-9:/volumes/secrets/node-9]

  # The brokers that can be added. They differ only in their numbers.
  broker-4:
    <<: *broker
    profiles: [broker-4, scale]
    hostname: broker-4
    environment:
      <<: *added
      KAFKA_NODE_ID: 4
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-4:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_4:-9095}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_4:-9095}:9092"]
    volumes: [data-4:/var/lib/millrace, "secrets-4:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-5:
    <<: *broker
    profiles: [broker-5]
    hostname: broker-5
    environment:
      <<: *added
      KAFKA_NODE_ID: 5
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-5:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_5:-9096}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_5:-9096}:9092"]
    volumes: [data-5:/var/lib/millrace, "secrets-5:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-6:
    <<: *broker
    profiles: [broker-6]
    hostname: broker-6
    environment:
      <<: *added
      KAFKA_NODE_ID: 6
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-6:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_6:-9097}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_6:-9097}:9092"]
    volumes: [data-6:/var/lib/millrace, "secrets-6:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-7:
    <<: *broker
    profiles: [broker-7]
    hostname: broker-7
    environment:
      <<: *added
      KAFKA_NODE_ID: 7
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-7:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_7:-9098}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_7:-9098}:9092"]
    volumes: [data-7:/var/lib/millrace, "secrets-7:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-8:
    <<: *broker
    profiles: [broker-8]
    hostname: broker-8
    environment:
      <<: *added
      KAFKA_NODE_ID: 8
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-8:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_8:-9099}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_8:-9099}:9092"]
    volumes: [data-8:/var/lib/millrace, "secrets-8:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-9:
    <<: *broker
    profiles: [broker-9]
    hostname: broker-9
    environment:
      <<: *added
      KAFKA_NODE_ID: 9
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-9:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_9:-9100}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_9:-9100}:9092"]
    volumes: [data-9:/var/lib/millrace, "secrets-9:/etc/millrace/secrets:ro", tier:/mnt/tier]

volumes: {
  tier, data-1, data-2, data-3, data-4, data-5, data-6, data-7, data-8, data-9, secrets, secrets-1,
  secrets-2, secrets-3, secrets-4, secrets-5, secrets-6, secrets-7, secrets-8, secrets-9, clients}
