#!/usr/bin/env bash
# Stands in for docker, podman, kind, minikube, kubectl, helm and cargo, depending on its name.
# Its state and the log of its calls are files in $HOME.
set -eu
PATH=/usr/bin:/bin
cd "$HOME"
call="${0##*/} $*"
last=${call##* }
echo "${call//$'\n'/ }" >>calls
[[ -z ${MOCK_FAIL-} || $call != *"$MOCK_FAIL"* ]] || exit 1
case $call in
helm*) [ -z "${HELM_KUBEAPISERVER-}" ] ;;
kind*) echo "$KIND_EXPERIMENTAL_PROVIDER" >provider ;;
esac

# Ctrl-C during the build, while the cluster is being created.
await_file() { timeout 60 sh -c "until [ -f $1 ]; do sleep 0.05; done"; }
case ${MOCK_INTERRUPT:+$call} in
'kind create'*) touch creating && await_file interrupted ;;
'docker build'*)
	await_file creating
	trap 'touch interrupted; exit 130' INT
	kill -INT 0
	;;
esac

# Prints the first line of a file and removes it, unless it is the only one.
next_response() {
	head -n 1 "$1"
	[ "$(grep -c '' "$1")" = 1 ] || sed -i 1d "$1"
}

case $call in
rustc*) echo "$HOME" ;;
barnabas-up*) echo "${BARNABAS_OPERATOR-}" >operator ;;
nproc*) echo 8 ;;
*MemTotal*) echo "${MOCK_MEMORY:-8000000000}" ;;
*'image inspect'*broker:*) echo "broker ${MOCK_BROKER-}" ;;
*'image inspect'*) echo "$last" ;;
*' save --output '*) printf '%s\n' "${@:4}" >"$3" ;;
'kind get nodes'*) [ ! -f cluster ] || echo node-1 ;;
'minikube profile list'*) [ -f cluster ] && echo '{"valid":[{"Name":"barnabas"}]}' ;;
'kind create'* | 'kind export'* | minikube*' start'* | minikube*update-context)
	touch cluster
	echo 'current-context: barnabas' >"$KUBECONFIG"
	;;
'kind delete'* | minikube*delete) rm -f cluster ;;
'kind load'* | minikube*'image load'*)
	for word; do
		[[ $word != *.tar ]] || grep -ao 'localhost/[a-z0-9/:.-]*' "$word" >>images
	done
	;;
*'images list'* | *'image ls' | *'crictl images'*)
	[[ -n ${MOCK_EMPTY_NODE-} && $call == *" $MOCK_EMPTY_NODE "* ]] || cat images
	;;
helm*brokerImage=*) echo "${last#*=}" >deployed ;;
*current-context) echo dev ;;
*'get nodes -o jsonpath'*) echo "${MOCK_NODES:-node-1}" ;;
*'get nodes -o json'*) cat nodes ;;
*'get persistentvolumes'*) next_response volumes ;;
*'get -f'*) [ ! -f record ] || echo sample ;;
*'-f -') cat >>applied ;;
*'{.spec.listeners'*) echo secure laptop ;;
*'{.spec.console.listener'*) echo secure ;;
*'get pods --selector'*) next_response pods | sed "s|new|$(cat deployed)|g" ;;
*kafkacluster/*observedGeneration*) next_response status ;;
*observedGeneration*) echo '1|1|True||' ;;
*'/barnabas produce'*) cat >record ;;
*'/barnabas consume'*) [ -n "${MOCK_LOSE_RECORD-}" ] || cat record ;;
*secret/*client.properties*) printf 'bootstrap.servers=events:9093\npassword=s3cret\n' ;;
*secret/*sasl.password*) printf s3cret ;;
esac
