# Replaces ../compose-registry.yml for docker-compose 1.29. README.md says why.
services:
  image: &image
    image: ${MILLRACE_IMAGE:-millrace} # this version does not tell the name of the project
    build: {context: ../.., dockerfile: deploy/Dockerfile}

  registry-off: *image
  registry-off-1: *image
  registry-off-2: *image
  registry-off-3: *image

  registry-on: &serving
    <<: *image
    environment: {MILLRACE_REGISTRY: "on"}
  registry-on-1:
    <<: *serving
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_REGISTRY_PORT:-8081}:8081"]
  registry-on-2:
    <<: *serving
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_REGISTRY_PORT_2:-8092}:8081"]
  registry-on-3:
    <<: *serving
    ports: ["${MILLRACE_BIND:-127.0.0.1}:${MILLRACE_REGISTRY_PORT_3:-8093}:8081"]
