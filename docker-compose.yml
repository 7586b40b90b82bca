# Three Millrace brokers, with TLS and logins. This needs Compose 2.26 or later.
#
#   docker compose up -d                      start; if it fails, see `docker compose logs secrets`
#   docker compose run --rm cli topic list    the command line, logged in as admin
#   deploy/compose up                         apply a change to one broker at a time
#   deploy/compose add                        add a broker; `remove` drains and removes one
#   docker compose down                       stop; with --volumes, also delete the data
#
#   clients on this machine   127.0.0.1:9092, 9093, 9094
#   clients in containers     broker-1:19092, broker-2:19092, broker-3:19092
#   the console and metrics   http://127.0.0.1:9644, 9652 or 9653
#   the password of admin     docker compose exec broker-1 cat /etc/millrace/secrets/admin.password
#
# The settings of all brokers are in deploy/compose-settings.env. Add yours there.
# docs/container.md explains the MILLRACE_ variables, such as MILLRACE_SECURITY=off.

services:
  broker-1:
    extends: {file: deploy/compose-common.yml, service: broker-1}
    build: {context: ., dockerfile: deploy/Dockerfile} # the other brokers use this image
    hostname: broker-1
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-1:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT:-9092}
    ports:
      - ${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT:-9092}:9092
      - 127.0.0.1:${MILLRACE_CONSOLE:-9644}:9644
    volumes:
      - data-1:/var/lib/millrace
      - secrets-1:/etc/millrace/secrets:ro

  broker-2:
    extends: {file: deploy/compose-common.yml, service: broker-2}
    hostname: broker-2
    environment:
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-2:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_2:-9093}
    ports:
      - ${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_2:-9093}:9092
      - 127.0.0.1:${MILLRACE_CONSOLE_2:-9652}:9644
    volumes:
      - data-2:/var/lib/millrace
      - secrets-2:/etc/millrace/secrets:ro

  broker-3:
    extends: {file: deploy/compose-common.yml, service: broker-3}
    hostname: broker-3
    environment:
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-3:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_3:-9094}
    ports:
      - ${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_3:-9094}:9092
      - 127.0.0.1:${MILLRACE_CONSOLE_3:-9653}:9644
    volumes:
      - data-3:/var/lib/millrace
      - secrets-3:/etc/millrace/secrets:ro

volumes: {data-1, data-2, data-3, secrets-1, secrets-2, secrets-3}

include:
  - deploy/compose-tools.yml # `cli`, and `secrets`, which makes the certificates and passwords
  - deploy/compose-added.yml # brokers 4 to 9, which start only on request
