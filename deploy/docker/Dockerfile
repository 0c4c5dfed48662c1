# The Tagma image. It runs as a non-root user and writes only to /var/lib/tagma.
#
# Compile from source, in the repository root:
#   docker build -f deploy/docker/Dockerfile --build-arg TAGMA_COMMIT=$(git rev-parse HEAD) -t tagma .
# Or package a prebuilt binary, from a directory that contains amd64/tagma or arm64/tagma:
#   docker build -f deploy/docker/Dockerfile --build-arg BINARY=prebuilt -t tagma DIRECTORY

ARG BUILDER_IMAGE=docker.io/library/rust:1.100.1-bookworm
# Must provide glibc, libgcc and CA certificates.
ARG BASE_IMAGE=gcr.io/distroless/cc-debian12:nonroot
ARG BINARY=compiled

FROM ${BUILDER_IMAGE} AS compiled
WORKDIR /src
COPY . .
# Shown by `tagma --version`.
ARG TAGMA_COMMIT
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    cargo build --locked --profile dist --package tagma-cli --bin tagma \
    && mkdir -p /out/data \
    && cp target/dist/tagma /out/tagma

FROM scratch AS prebuilt
ARG TARGETARCH
WORKDIR /out/data
COPY --chmod=755 ${TARGETARCH}/tagma /out/tagma

FROM ${BINARY} AS binary

FROM ${BASE_IMAGE}
ARG TAGMA_COMMIT
LABEL org.opencontainers.image.title="Tagma" \
      org.opencontainers.image.description="A tag and profile platform" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.revision="${TAGMA_COMMIT}"
COPY --from=binary /out/tagma /usr/local/bin/tagma
# A new Docker volume inherits the owner of this directory.
COPY --from=binary --chown=65532:65532 /out/data /var/lib/tagma
USER 65532:65532
WORKDIR /var/lib/tagma
# gRPC for clients, HTTP for metrics and probes, gRPC between nodes, and the web console.
EXPOSE 7700 7701 7710 7780
ENTRYPOINT ["/usr/local/bin/tagma"]
CMD ["up", "--data=/var/lib/tagma", "--listen=0.0.0.0:7700", "--metrics=0.0.0.0:7701", \
     "--http=0.0.0.0:7780", "--auth"]
