#!/usr/bin/env bash
# Runs Barnabas on kind or minikube. Written for macOS too: bash 3.2, and no GNU-only options.
# shellcheck source-path=SCRIPTDIR
set -euo pipefail

usage() {
	cat <<'END'
Usage: hack/laptop.sh kind|minikube up     Create or reuse the cluster "barnabas" and deploy to it
       hack/laptop.sh kind|minikube down   Delete that cluster and its data
       hack/laptop.sh image TARGET         Build and tag one target of the Dockerfile

Settings, as environment or make variables (paths are relative to the repository):
  CONTAINER_ENGINE  docker or podman (default: the first that is running)
  PROFILE           dev (unoptimized; the default of "up") or release (the default of "image")
  BUILD_JOBS        parallel compiler processes (default: as many as fit into memory)
  BUILD_FLAGS       extra options for `docker build` or `podman build`
  BUILDER_IMAGE     Debian-based Rust image to compile in
  RUNTIME_IMAGE     base of the drop-in image
  NODE_IMAGE        kind's node image or minikube's base image, for a new cluster
  KIND_CONFIG       configuration of a new kind cluster (default: hack/kind.yaml)
  TIMEOUT           seconds to wait for each deployment step (default: 600)
  STATE_DIR         directory for the kubeconfig and client settings (default: .barnabas)
END
}

CDPATH='' cd -- "$(dirname -- "$0")/.."

CLUSTER=barnabas
if [ "${1-}" = image ]; then PROFILE=${PROFILE:-release}; else PROFILE=${PROFILE:-dev}; fi
KIND_CONFIG=${KIND_CONFIG:-hack/kind.yaml}
TIMEOUT=${TIMEOUT:-600}
STATE_DIR=${STATE_DIR:-.barnabas}
[[ $STATE_DIR == /* ]] || STATE_DIR=$PWD/$STATE_DIR

step() { printf '\n==> %s\n' "$1"; }

fail() {
	printf 'error: %s\n' "$*" >&2
	exit 1
}

# shellcheck source=laptop/prerequisites.sh
. hack/laptop/prerequisites.sh
# shellcheck source=laptop/images.sh
. hack/laptop/images.sh
# shellcheck source=laptop/kind.sh
. hack/laptop/kind.sh
# shellcheck source=laptop/minikube.sh
. hack/laptop/minikube.sh
# shellcheck source=laptop/deploy.sh
. hack/laptop/deploy.sh
# shellcheck source=laptop/clients.sh
. hack/laptop/clients.sh

# kind and minikube switch the current context of the kubeconfig that they write, so every tool gets
# a separate file instead of the user's.
select_platform() {
	PLATFORM=$1
	STATE=$STATE_DIR/$PLATFORM
	CONTEXT=$CLUSTER
	[ "$PLATFORM" != kind ] || CONTEXT=kind-$CLUSTER
	[[ $STATE != *:* ]] || fail "KUBECONFIG cannot hold the colon in $STATE: set STATE_DIR"
	export KUBECONFIG=$STATE/kubeconfig
	# These variables take precedence over the kubeconfig.
	unset HELM_KUBEAPISERVER HELM_KUBEASGROUPS HELM_KUBEASUSER HELM_KUBECAFILE HELM_KUBETOKEN \
		HELM_KUBEINSECURE_SKIP_TLS_VERIFY HELM_KUBETLS_SERVER_NAME
}

start_cluster() {
	step "Starting the $PLATFORM cluster $CLUSTER"
	"${PLATFORM}_start"
}

start_cluster_in_background() {
	step "Starting the $PLATFORM cluster during the build"
	# A cluster that is half created cannot be reused, so Ctrl-C or a failed build waits for it.
	# Job control gives the job a process group that Ctrl-C does not reach.
	set -m
	start_cluster >"$STATE/start.log" 2>&1 </dev/null &
	set +m
	STARTING=$!
	trap 'echo "Waiting for $PLATFORM. To delete the cluster: make $PLATFORM-down" >&2; wait' EXIT
}

wait_for_background_start() {
	local status=0
	step "Waiting for $PLATFORM (its output is in $STATE/start.log)"
	wait "$STARTING" || status=$?
	trap - EXIT
	cat "$STATE/start.log"
	return "$status"
}

up() {
	check_prerequisites "$PLATFORM" kubectl helm
	check_memory
	mkdir -p "$STATE"
	chmod 700 "$STATE"
	echo "$ENGINE" >"$STATE/engine"

	local broker operator cli
	STARTING=''
	# With less memory, the compiler needs all of it. minikube runs podman with sudo, which may prompt.
	[ "$ENGINE_MIB" -lt 7000 ] || [ "$PLATFORM/$ENGINE" = minikube/podman ] ||
		start_cluster_in_background
	build_image broker
	[ -z "$STARTING" ] || wait_for_background_start
	build_image operator
	build_image cli
	broker=$(tag_by_content broker)
	operator=$(tag_by_content operator)
	cli=$(tag_by_content cli)

	[ -n "$STARTING" ] || start_cluster
	wait_until 'the Kubernetes API server' is_api_ready
	load_images "$broker" "$operator" "$cli"
	install_operator "$operator" "$broker"
	create_samples
	wait_for_samples "$broker"
	round_trip "$cli"
	write_client_settings
	print_next_steps
}

down() {
	check_prerequisites "$PLATFORM"
	"${PLATFORM}_delete"
	rm -f "$STATE"/{engine,kubeconfig,ca.crt,client.properties,kcat.conf,start.log}
	rmdir "$STATE" "$STATE_DIR" 2>/dev/null || true
	echo "The $PLATFORM cluster $CLUSTER is deleted. Images and the build cache remain in $ENGINE."
}

case $#:${1-}:${2-} in
*:-h | *:--help | 1:-h: | 1:--help:) usage ;;
2:kind:up | 2:minikube:up)
	select_platform "$1"
	up
	;;
2:kind:down | 2:minikube:down)
	select_platform "$1"
	down
	;;
2:image:?*)
	check_prerequisites
	build_image "$2"
	tag_by_content "$2"
	;;
*)
	usage >&2
	exit 2
	;;
esac
