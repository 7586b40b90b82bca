# What MILLRACE_REGISTRY=on or off adds to the brokers of docker-compose.yml. Compose has no other
# way to publish a port only on request.
services:
  registry-off: &nothing {environment: {}}
  registry-off-1: *nothing
  registry-off-2: *nothing
  registry-off-3: *nothing

  registry-on: &serving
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
