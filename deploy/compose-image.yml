# How the service `secrets` of docker-compose.yml gets its image. It pulls one that MILLRACE_IMAGE
# names. The default image is in no registry, and broker-1 builds it.
services:
  image: {extends: {service: "image${MILLRACE_IMAGE:+-named}-policy"}}
  image-policy: {pull_policy: never}
  image-named-policy: {pull_policy: missing}
