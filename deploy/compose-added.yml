# The brokers that can be added to docker-compose.yml. They do not vote, and differ only in their
# numbers. `deploy/compose add` starts the next one.
services:
  broker-4:
    extends: {file: compose-common.yml, service: broker}
    profiles: [broker-4]
    hostname: broker-4
    environment:
      KAFKA_NODE_ID: 4
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-4:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_4:-9095}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_4:-9095}:9092"]
    volumes: [data-4:/var/lib/millrace, "secrets-4:/etc/millrace/secrets:ro"]

  broker-5:
    extends: {file: compose-common.yml, service: broker}
    profiles: [broker-5]
    hostname: broker-5
    environment:
      KAFKA_NODE_ID: 5
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-5:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_5:-9096}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_5:-9096}:9092"]
    volumes: [data-5:/var/lib/millrace, "secrets-5:/etc/millrace/secrets:ro"]

  broker-6:
    extends: {file: compose-common.yml, service: broker}
    profiles: [broker-6]
    hostname: broker-6
    environment:
      KAFKA_NODE_ID: 6
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-6:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_6:-9097}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_6:-9097}:9092"]
    volumes: [data-6:/var/lib/millrace, "secrets-6:/etc/millrace/secrets:ro"]

  broker-7:
    extends: {file: compose-common.yml, service: broker}
    profiles: [broker-7]
    hostname: broker-7
    environment:
      KAFKA_NODE_ID: 7
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-7:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_7:-9098}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_7:-9098}:9092"]
    volumes: [data-7:/var/lib/millrace, "secrets-7:/etc/millrace/secrets:ro"]

  broker-8:
    extends: {file: compose-common.yml, service: broker}
    profiles: [broker-8]
    hostname: broker-8
    environment:
      KAFKA_NODE_ID: 8
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-8:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_8:-9099}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_8:-9099}:9092"]
    volumes: [data-8:/var/lib/millrace, "secrets-8:/etc/millrace/secrets:ro"]

  broker-9:
    extends: {file: compose-common.yml, service: broker}
    profiles: [broker-9]
    hostname: broker-9
    environment:
      KAFKA_NODE_ID: 9
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS:
        INSIDE://broker-9:19092,OUTSIDE://${MILLRACE_HOST:-127.0.0.1}:${MILLRACE_PORT_9:-9100}
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_PORT_9:-9100}:9092"]
    volumes: [data-9:/var/lib/millrace, "secrets-9:/etc/millrace/secrets:ro"]

volumes: {
  data-4, data-5, data-6, data-7, data-8, data-9,
  secrets-4, secrets-5, secrets-6, secrets-7, secrets-8, secrets-9}
