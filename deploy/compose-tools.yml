# The services of docker-compose.yml that run once and end.
services:
  # The command line. It can read the files of the current folder, and write backups.
  cli:
    extends: {file: compose-common.yml, service: image}
    build: {context: .., dockerfile: deploy/Dockerfile} # it can run without broker-1
    profiles: [cli]
    entrypoint: [millrace]
    environment:
      XDG_CONFIG_HOME: /etc/millrace/secrets/.config
      MILLRACE_PROFILE: admin
      MILLRACE_TEMPORARY_MOUNTS: /,/dev,/dev/shm,/var/lib/millrace,/mnt/here # not for backups
    healthcheck: {disable: true}
    working_dir: /mnt/here
    volumes:
      - secrets-1:/etc/millrace/secrets:ro
      - ${PWD:-..}:/mnt/here:ro
      - ../millrace-backup:/backup

  # Runs docker-setup before the brokers. It writes their certificates and their settings for
  # security and the tier, and restarts the brokers for which those have changed.
  secrets:
    extends: {file: compose-common.yml, service: image}
    entrypoint: [docker-setup]
    user: root # it gives the volumes to the brokers' user
    network_mode: none
    healthcheck: {disable: true}
    environment:
      [MILLRACE_SECURITY, MILLRACE_TIER, MILLRACE_HOST, MILLRACE_BIND, MILLRACE_BIND_GIVEN]
    working_dir: /volumes
    tmpfs: /var/lib/millrace # else each run leaves an empty volume behind
    volumes: [
      "${PWD:-..}:/volumes/project:ro", # for .env
      ../millrace-backup:/volumes/backup,
      clients:/volumes/clients, # has the CA's certificate, for applications
      tier:/volumes/tier,
      secrets:/volumes/secrets,
      data-1:/volumes/data-1, secrets-1:/volumes/secrets/node-1,
      data-2:/volumes/data-2, secrets-2:/volumes/secrets/node-2,
      data-3:/volumes/data-3, secrets-3:/volumes/secrets/node-3,
      data-4:/volumes/data-4, secrets-4:/volumes/secrets/node-4,
      data-5:/volumes/data-5, secrets-5:/volumes/secrets/node-5,
      data-6:/volumes/data-6, secrets-6:/volumes/secrets/node-6,
      data-7:/volumes/data-7, secrets-7:/volumes/secrets/node-7,
      data-8:/volumes/data-8, secrets-8:/volumes/secrets/node-8,
      data-9:/volumes/data-9, secrets-9:/volumes/secrets/node-9]

volumes: {clients, tier, secrets}
