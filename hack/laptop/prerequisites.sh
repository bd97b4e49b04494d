# shellcheck shell=bash
# Checks tools and settings before anything is built or changed.

# Usage: check_prerequisites [PROGRAM...]. Reports all problems at once, and sets ENGINE.
check_prerequisites() {
	local problems='' program
	select_engine
	for program; do
		has "$program" || problem "$program is not installed: $(install_url "$program")"
	done
	has sha256sum || has shasum || problem 'neither sha256sum nor shasum is installed'
	[[ $PROFILE =~ ^(release|dev)$ ]] || problem "PROFILE must be release or dev, not '$PROFILE'"
	[[ $TIMEOUT =~ ^[1-9][0-9]*$ ]] || problem "TIMEOUT must be a number of seconds, not '$TIMEOUT'"
	[[ ${BUILD_JOBS:-1} =~ ^[1-9][0-9]*$ ]] ||
		problem "BUILD_JOBS must be a positive integer, not '$BUILD_JOBS'"
	[ -f "$KIND_CONFIG" ] || problem "KIND_CONFIG is not a file: $KIND_CONFIG"
	[ -z "$problems" ] || fail "prerequisites are not met:$problems"
}

has() { command -v "$1" >/dev/null; }

problem() { problems=$problems$'\n'"  - $1"; }

install_url() {
	case $1 in
	docker) echo https://docs.docker.com/get-docker/ ;;
	podman) echo https://podman.io/docs/installation ;;
	kind) echo https://kind.sigs.k8s.io/docs/user/quick-start/ ;;
	minikube) echo https://minikube.sigs.k8s.io/docs/start/ ;;
	kubectl) echo https://kubernetes.io/docs/tasks/tools/ ;;
	helm) echo https://helm.sh/docs/intro/install/ ;;
	esac
}

select_engine() {
	local candidates=${CONTAINER_ENGINE-} stopped=''
	# Only the engine that created a cluster can see it.
	if [ -z "$candidates" ] && [ -n "${STATE-}" ] && [ -f "$STATE/engine" ]; then
		candidates=$(cat "$STATE/engine")
	fi
	candidates=${candidates:-${KIND_EXPERIMENTAL_PROVIDER-}}
	case $candidates in
	docker | podman) ;;
	'')
		candidates='docker podman'
		# The podman-docker package installs podman under Docker's name.
		[[ $(docker --version 2>/dev/null) != podman* ]] || candidates=podman
		;;
	*)
		problem "CONTAINER_ENGINE must be docker or podman, not '$candidates'"
		return
		;;
	esac
	for ENGINE in $candidates; do
		has "$ENGINE" || continue
		if "$ENGINE" info >/dev/null 2>&1; then return; fi
		stopped=${stopped:-$ENGINE}
	done
	if [ -n "$stopped" ]; then
		problem "$stopped is not running, or this user cannot access it: see '$stopped info'"
	else
		problem "${candidates/ / or } is not installed: $(install_url "${candidates%% *}")"
	fi
}

# Sets ENGINE_MIB to the engine's memory, or to 0 if that is unknown.
check_memory() {
	local field=.MemTotal bytes
	ENGINE_MIB=0
	[ "$ENGINE" != podman ] || field=.Host.MemTotal
	bytes=$("$ENGINE" info --format "{{$field}}" 2>/dev/null) || return 0
	[[ $bytes =~ ^[0-9]+$ ]] || return 0
	ENGINE_MIB=$((bytes >> 20))
	# A VM with 4 GiB reports somewhat less.
	if [ "$ENGINE_MIB" -lt 3500 ]; then
		echo "warning: $ENGINE has only $ENGINE_MIB MiB of memory. Give it at least 4 GiB," \
			"in Docker Desktop's settings or with 'podman machine set --memory 4096'." >&2
	fi
}
