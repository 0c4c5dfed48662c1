# Tagma on one machine, with authentication:
#
#   echo TAGMA_TIMEZONE=Asia/Shanghai >deploy/docker/.env   # an existing cluster keeps its zone
#   docker compose -f deploy/docker/compose.yaml up --detach
#   docker compose -f deploy/docker/compose.yaml logs     # the first start prints admin's password
#   docker compose -f deploy/docker/compose.yaml exec tagma tagma login admin
#
# The web console is at http://127.0.0.1:7780.
#
# Set TAGMA_IMAGE to a published image to avoid compiling. The ports are published on loopback only;
# set TAGMA_TLS_CERT and TAGMA_TLS_KEY to mounted files before you publish them more widely.
name: tagma

services:
  tagma:
    image: ${TAGMA_IMAGE:-tagma:local}
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
      args:
        TAGMA_COMMIT: ${TAGMA_COMMIT:-}
    environment:
      TAGMA_TIMEZONE: ${TAGMA_TIMEZONE:?set it to the zone of the business, such as Asia/Shanghai}
      # `tagma login` saves its token below the home directory.
      HOME: /tmp
    ports:
      - 127.0.0.1:7700:7700
      - 127.0.0.1:7701:7701
      - 127.0.0.1:7780:7780
    volumes:
      - data:/var/lib/tagma
    tmpfs:
      - /tmp
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Tagma sizes its caches from this limit.
    mem_limit: 4g
    stop_grace_period: 60s
    restart: unless-stopped

volumes:
  data:
