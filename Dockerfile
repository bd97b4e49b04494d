# Builds the images from source, for the architecture of the container engine:
#   docker build --target broker -t localhost/barnabas/broker:0.6.0 .

# A Debian-based image with the Rust version of rust-toolchain.toml.
ARG BUILDER_IMAGE=docker.io/library/rust:1.100.1-slim-bookworm
# The base of the drop-in image. Like apache/kafka, it has bash and the BusyBox applets.
ARG RUNTIME_IMAGE=docker.io/library/bash:5.2

FROM ${BUILDER_IMAGE} AS toolchain
COPY hack/image/toolchain.sh /scripts/
RUN sh /scripts/toolchain.sh
WORKDIR /src

# The workspace with empty crates. Its content changes only with a manifest or the lock file.
FROM toolchain AS skeleton
COPY . .
RUN sh hack/image/skeleton.sh /skeleton

FROM toolchain AS dependencies
# release or dev
ARG PROFILE=release
# Parallel compiler processes. By default, as many as fit into the available memory.
ARG BUILD_JOBS=auto
ENV BUILD_PROFILE=${PROFILE} BUILD_JOBS=${BUILD_JOBS}
COPY hack/image/compile.sh hack/image/jobs.sh /scripts/
COPY --from=skeleton /skeleton/ ./
RUN sh /scripts/compile.sh

# Each step below fills in some of the empty crates, so a change recompiles only from its step on.
FROM dependencies AS libraries
COPY broker/crates/common broker/crates/common
COPY broker/crates/protocol broker/crates/protocol
COPY broker/crates/core broker/crates/core
COPY broker/crates/io broker/crates/io
RUN sh /scripts/compile.sh broker/crates

FROM libraries AS build-tools
COPY crds crds
COPY operator operator
COPY cli cli
RUN sh /scripts/compile.sh crds operator cli

FROM libraries AS build-broker
COPY broker/crates/node broker/crates/node
RUN sh /scripts/compile.sh broker/crates/node
COPY broker/src broker/src
RUN sh /scripts/compile.sh broker/src \
    && mkdir -p /directories/tmp /directories/var/lib/kafka/data /directories/bitnami/kafka/data

# Continues from the broker. BuildKit would run two independent stages at once, and each assumes
# that it has all the memory.
FROM build-broker AS build-kafka
COPY crds crds
COPY cli cli
RUN sh /scripts/compile.sh crds cli

FROM scratch AS operator
COPY --from=build-tools /out/barnabas-operator /barnabas-operator
USER 65532:65532
ENTRYPOINT ["/barnabas-operator"]

FROM scratch AS cli
COPY --from=build-tools /out/barnabas /barnabas
USER 65532:65532
ENTRYPOINT ["/barnabas"]

FROM ${RUNTIME_IMAGE} AS kafka-layout
COPY docker/*.sh /scripts/
RUN sh /scripts/layout.sh /layout

# The drop-in replacement for apache/kafka. It has no RUN, so that hack/publish.sh can build it for
# other architectures without emulation.
FROM ${RUNTIME_IMAGE} AS kafka
COPY --from=kafka-layout /layout/ /
COPY --from=build-kafka /out/barnabas /out/barnabas-broker /usr/local/bin/
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kafka/bin \
    BARNABAS_LOG_FORMAT=text
USER 1000:1000
VOLUME ["/etc/kafka/secrets", "/mnt/shared/config", "/var/lib/kafka/data"]
EXPOSE 9092
ENTRYPOINT ["/__cacert_entrypoint.sh"]
CMD ["/etc/kafka/docker/run"]

# The last stage is the default target.
FROM scratch AS broker
# The default data directory, and the mount points of apache/kafka and bitnami/kafka.
COPY --from=build-broker --chown=65532:65532 /directories/ /
COPY --from=build-broker /out/barnabas-broker /barnabas-broker
USER 65532:65532
EXPOSE 9092
ENTRYPOINT ["/barnabas-broker"]
# Reads KAFKA_... variables. The operator and explicit commands override this default.
CMD ["container"]
