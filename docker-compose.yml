# Three nodes of Millrace, and a fourth broker to scale to:
#
#   docker compose up -d                            clients on the host: 127.0.0.1:9092,9093,9094
#   docker compose --profile scale up -d broker-4   … and 9095
#   docker compose down                             (down --volumes deletes the data)
#
# Other containers join the network `millrace` and use broker-1:19092,broker-2:19092,broker-3:19092;
# Prometheus scrapes broker-1:9644, broker-2:9644, broker-3:9644 there.
# Clients on other machines: MILLRACE_HOST=<this host's name> MILLRACE_BIND=0.0.0.0.
#
# Clients use TLS and log in, and ACLs are on. This prints the settings of the user admin:
#
#   docker compose exec broker-1 cat /etc/millrace/secrets/admin.properties
#
# The console takes the same password: http://127.0.0.1:9644 (another port: MILLRACE_CONSOLE).
#
# With MILLRACE_SECURITY=off, everybody may do everything without TLS. A cluster that last ran
# without logins stays so until MILLRACE_SECURITY=on. See docs/security.md.
#
# With MILLRACE_TIER=on, topics can keep older records in a volume that all brokers share. It stays
# on from then on. See docs/tiers.md.

x-image: &image
  image: ${MILLRACE_IMAGE:-millrace}
  build:
    context: .
    dockerfile: deploy/Dockerfile

x-broker: &broker
  <<: *image
  depends_on:
    secrets: {condition: service_completed_successfully}
  networks: [millrace]
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck: # it answers a Metadata request and knows a controller
    test: [CMD, docker-healthcheck]
    interval: 5s
    timeout: 4s
    retries: 3
    start_period: 30s
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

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

services:
  broker-1:
    <<: *broker
    hostname: broker-1
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-1:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:9092
    ports: ["${MILLRACE_BIND:-127.0.0.1}:9092:9092", "127.0.0.1:${MILLRACE_CONSOLE:-9644}:9644"]
    volumes: [data-1:/var/lib/millrace, "secrets-1:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-2:
    <<: *broker
    hostname: broker-2
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-2:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:9093
    ports: ["${MILLRACE_BIND:-127.0.0.1}:9093:9092"]
    volumes: [data-2:/var/lib/millrace, "secrets-2:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-3:
    <<: *broker
    hostname: broker-3
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-3:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:9094
    ports: ["${MILLRACE_BIND:-127.0.0.1}:9094:9092"]
    volumes: [data-3:/var/lib/millrace, "secrets-3:/etc/millrace/secrets:ro", tier:/mnt/tier]

  broker-4:
    <<: *broker
    profiles: [scale]
    hostname: broker-4
    environment:
      <<: *environment
      KAFKA_PROCESS_ROLES: broker
      KAFKA_NODE_ID: 4
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-4:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:9095
    ports: ["${MILLRACE_BIND:-127.0.0.1}:9095:9092"]
    volumes: [data-4:/var/lib/millrace, "secrets-4:/etc/millrace/secrets:ro", tier:/mnt/tier]

  # Runs before the brokers, and ends. It gives each its certificate and the settings for logins.
  secrets:
    <<: *image
    user: root
    network_mode: none
    healthcheck: {disable: true}
    environment:
      SECURITY: ${MILLRACE_SECURITY:-}
      TIER: ${MILLRACE_TIER:-}
      HOST: ${MILLRACE_HOST:-127.0.0.1}
    working_dir: /volumes
    tmpfs: /var/lib/millrace # else each run leaves an empty volume behind
    volumes:
      - secrets:/volumes/secrets
      - secrets-1:/volumes/secrets/node-1
      - secrets-2:/volumes/secrets/node-2
      - secrets-3:/volumes/secrets/node-3
      - secrets-4:/volumes/secrets/node-4
      - data-1:/volumes/data-1
      - data-2:/volumes/data-2
      - data-3:/volumes/data-3
      - tier:/volumes/tier
    entrypoint: [sh, -euc]
    command:
      - |
        any() { [ -e "$$1" ]; }
        if any data-?/quorum && ! any data-?/.secured; then usual=off; else usual=on; fi
        case $${SECURITY:-$$usual} in
        off)
          echo "Everybody may do everything. MILLRACE_SECURITY=on changes that: docs/security.md"
          rm -f data-?/.secured
          map=INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
          settings="listener.security.protocol.map=$$map
            $${SECURITY:+http.console.open=true}" ;;
        on)
          millrace secrets secrets $$(for n in 1 2 3 4; do echo "$$n@broker-$$n,$$HOST"; done)
          for data in data-?; do chown millrace: "$$data"; touch "$$data/.secured"; done
          for node in secrets/node-?; do cp secrets/admin.* "$$node"; done
          settings="listener.security.protocol.map=INSIDE:SASL_SSL,OUTSIDE:SASL_SSL,CONTROLLER:SSL
            ssl.keystore.location=/etc/millrace/secrets/node.pem
            ssl.truststore.location=/etc/millrace/secrets/authority.pem
            sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin
            create.users=$$(cat secrets/node-1/first-users)" ;;
        *) echo "MILLRACE_SECURITY is on or off, not $$SECURITY"; exit 1 ;;
        esac
        if [ "$${TIER:-off}" = on ] || any tier/incoming; then
          chown millrace: tier
          settings="$$settings
            remote.log.storage.system.enable=true
            remote.storage.url=file:///mnt/tier"
        elif [ "$${TIER:-off}" != off ]; then
          echo "MILLRACE_TIER is on or off, not $$TIER"; exit 1
        fi
        for node in secrets/node-?; do echo "$$settings" >"$$node/server.properties"; done
        chown -R millrace: secrets/node-?

networks:
  millrace:
    name: millrace

volumes:
  data-1:
  data-2:
  data-3:
  data-4:
  secrets:
  secrets-1:
  secrets-2:
  secrets-3:
  secrets-4:
  tier:
