# A publisher and a subscriber beside three brokers. README.md says what to try.
include: [../../docker-compose.yml]

x-application: &application
  build: .
  depends_on:
    setup: {condition: service_completed_successfully}
  volumes: ["login:/login:ro"]
  stop_grace_period: 60s # time to send what is waiting, and to leave the group

services:
  publisher:
    <<: *application
    environment: {SPRING_PROFILES_ACTIVE: publisher}

  subscriber:
    <<: *application
    environment: {SPRING_PROFILES_ACTIVE: subscriber}

  # Runs as the cluster's administrator at each `up`, and ends. docker-user writes the settings of
  # a client to /login. In a secured cluster, it also creates the user and grants these rights.
  setup:
    extends: {file: ../../deploy/compose-client.yml, service: setup}
    command:
      - |
        millrace topic create orders --partitions 6 --replicas 3 --if-not-exists
        docker-user orders write --topic orders
        docker-user orders read --topic orders --group billing
    volumes: ["login:/login"]

volumes:
  login:
