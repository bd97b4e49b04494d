#!/bin/sh
# The checks of `make up` that must not wait for its first compilation.
# Usage: check-up.sh TARGET PROFILE
set -eu

fail() {
	echo "error: $1. 'make kind' creates a cluster with Docker or Podman instead." >&2
	exit 1
}

case $2 in
dev | release) ;;
*) echo "error: PROFILE must be dev or release, not '$2'" >&2 && exit 2 ;;
esac
[ "$(uname -sm)" = 'Linux x86_64' ] || fail "'make up' needs x86-64 Linux, not $(uname -sm)"
command -v cargo >/dev/null || fail "'make up' needs Rust, but cargo is not on the PATH"
if [ "$1" != current ] && [ "$(id -u)" != 0 ]; then
	fail "'make up' needs root: run 'sudo env HOME=\"\$HOME\" PATH=\"\$PATH\" make up'"
fi
if [ "$1" = current ] && command -v kubectl >/dev/null; then
	context=$(kubectl config current-context) || fail 'the kubeconfig has no current context'
	kubectl get nodes --request-timeout=20s >/dev/null ||
		fail "cannot list the nodes of the context $context"
fi
