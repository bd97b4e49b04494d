# The operator, one static binary. Built by (on Debian, install musl-tools first):
#   rustup target add x86_64-unknown-linux-musl
#   cargo build --release --target x86_64-unknown-linux-musl -p barnabas-operator
#   docker build -f operator/Dockerfile -t localhost/barnabas/operator:0.6.0 \
#     "${CARGO_TARGET_DIR:-target}/x86_64-unknown-linux-musl/release"
FROM scratch
COPY barnabas-operator /barnabas-operator
USER 65532:65532
ENTRYPOINT ["/barnabas-operator"]
