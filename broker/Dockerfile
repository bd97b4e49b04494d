# The broker, one static binary. Built by (on Debian, install musl-tools first):
#   rustup target add x86_64-unknown-linux-musl
#   cargo build --release --target x86_64-unknown-linux-musl -p barnabas-broker
#   docker build -f broker/Dockerfile -t localhost/barnabas/broker:0.6.0 \
#     "${CARGO_TARGET_DIR:-target}/x86_64-unknown-linux-musl/release"
FROM scratch
COPY barnabas-broker /barnabas-broker
USER 65532:65532
# The default data directory and apache/kafka's mount points, owned by the broker's user.
WORKDIR /tmp
WORKDIR /var/lib/kafka
WORKDIR /var/lib/kafka/data
# The mount points of bitnami/kafka.
WORKDIR /bitnami
WORKDIR /bitnami/kafka
WORKDIR /bitnami/kafka/data
WORKDIR /
EXPOSE 9092
ENTRYPOINT ["/barnabas-broker"]
# Reads KAFKA_... variables. The operator and explicit commands override this default.
CMD ["container"]
