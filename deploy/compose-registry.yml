# What MILLRACE_IMAGE and MILLRACE_REGISTRY add to the services of docker-compose.yml. Compose has
# no other way to set a key or publish a port only on request, and a service extends only one other.
services:
  image: &image {extends: {service: "image${MILLRACE_IMAGE:+-named}-policy"}}
  image-policy: # in no registry; each project has its own, because their versions may differ
    image: millrace:${COMPOSE_PROJECT_NAME}
    pull_policy: never
  image-named-policy: # with `pull_policy: missing`, `docker compose pull` would skip it
    image: ${MILLRACE_IMAGE:-}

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
