# shellcheck shell=bash
# Installs the operator and the samples, and waits for them.

# Broker N listens on localhost:(30050 + N), which the cluster publishes on the host.
ADD_LISTENER='[{"op": "add", "path": "/spec/listeners/-", "value": {
  "name": "laptop", "type": "nodePort", "host": "localhost", "port": 30050,
  "tls": true, "authentication": {"type": "scram-sha-512"}}}]'

kube() { kubectl --context "$CONTEXT" "$@"; }

in_kafka() { kube --namespace kafka "$@"; }

node_names() { kube get nodes -o 'jsonpath={.items[*].metadata.name}'; }

is_api_ready() { kube get --raw /readyz --request-timeout=10s >/dev/null 2>&1; }

# Usage: wait_until SUBJECT COMMAND... Shows the command's output whenever it changes.
wait_until() {
	local subject=$1 deadline=$((SECONDS + TIMEOUT)) progress shown=''
	shift
	until progress=$("$@" 2>&1); do
		[ "$progress" = "$shown" ] || echo "$progress"
		shown=$progress
		[ "$SECONDS" -lt "$deadline" ] ||
			fail_with_pods "timed out after $TIMEOUT s waiting for $subject${shown:+: $shown}"
		sleep 2
	done
}

fail_with_pods() {
	kube get pods --all-namespaces --request-timeout=10s >&2 || true
	kube get events --all-namespaces --field-selector type=Warning --request-timeout=10s >&2 || true
	fail "$1
Inspect the cluster after: export KUBECONFIG=$(printf %q "$KUBECONFIG")
See docs/start/quickstart.md#troubleshoot-kind-and-minikube. 'make $PLATFORM' is safe to run again."
}

restricted_namespace() {
	kube apply -f - <<END
apiVersion: v1
kind: Namespace
metadata:
  name: $1
  labels: {pod-security.kubernetes.io/enforce: restricted}
END
}

# Usage: install_operator OPERATOR_IMAGE BROKER_IMAGE
install_operator() {
	step 'Installing the operator'
	restricted_namespace barnabas-system
	helm --kube-context "$CONTEXT" upgrade --install barnabas-operator charts/barnabas-operator \
		--namespace barnabas-system --wait --timeout "${TIMEOUT}s" \
		--set-string "image.tag=${1##*:}" --set-string "brokerImage=$2" >/dev/null ||
		fail_with_pods 'helm could not install the operator'
}

# Existing resources keep the user's changes. Some, such as added partitions, cannot be reverted.
create_samples() {
	step 'Creating the sample cluster, topic, user and schema'
	restricted_namespace kafka
	local sample found listeners
	for sample in manifests/samples/{cluster,topic,user,schema}.yaml; do
		found=$(in_kafka get -f "$sample" --ignore-not-found -o name)
		if [ -n "$found" ]; then
			echo "$found exists"
		elif [[ $sample == */cluster.yaml ]]; then
			# Adding the listener afterwards would restart the brokers.
			in_kafka patch --local -f "$sample" --type json -p "$ADD_LISTENER" -o yaml |
				in_kafka apply -f -
		else
			if [[ $sample == */schema.yaml ]]; then
				# The cluster may have been created from earlier samples.
				in_kafka patch kafkacluster/events --type merge \
					-p '{"spec":{"schemaRegistry":{},"restProxy":{}}}' >/dev/null
			fi
			in_kafka apply -f "$sample"
		fi
	done
	listeners=$(in_kafka get kafkacluster/events -o 'jsonpath={.spec.listeners[*].name}')
	[[ " $listeners " == *' laptop '* ]] ||
		in_kafka patch kafkacluster/events --type json -p "$ADD_LISTENER"
}

# Usage: wait_for_samples BROKER_IMAGE
wait_for_samples() {
	step 'Waiting for the brokers'
	local pinned
	pinned=$(in_kafka get kafkacluster/events -o 'jsonpath={.spec.image}')
	[ -z "$pinned" ] || [ "$pinned" = "$1" ] ||
		fail "spec.image of the KafkaCluster events is $pinned. Remove it to deploy $1."
	wait_until 'the brokers' is_rolled_out "$1"
	wait_until 'the topic' is_reconciled kafkatopic/orders
	wait_until 'the user' is_reconciled kafkauser/orders-app
	wait_until 'the schema' was_registered kafkaschema/orders-value
}

# Usage: was_registered RESOURCE. A later, incompatible edit does not fail the deployment.
was_registered() {
	is_reconciled "$1" || [ -n "$(in_kafka get "$1" -o 'jsonpath={.status.id}')" ]
}

# The cluster is Ready before and during a rolling upgrade, so the pods' images are checked too.
is_rolled_out() {
	local image='{.spec.containers[?(@.name=="broker")].image}' pods pod total=0 updated=0
	pods=$(in_kafka get pods --selector kafka.barnabas.dev/cluster=events \
		-o "jsonpath={range .items[*]}$image=$(condition Ready status) {end}") || return
	for pod in $pods; do
		total=$((total + 1))
		[ "$pod" != "$1=True" ] || updated=$((updated + 1))
	done
	printf '%s of %s pods are updated and ready. ' "$updated" "$total"
	is_reconciled kafkacluster/events && [ "$total" -gt 0 ] && [ "$updated" = "$total" ]
}

# Usage: is_reconciled RESOURCE. Prints what the operator is waiting for.
is_reconciled() {
	local fields='{.metadata.generation}|{.status.observedGeneration}'
	local status generation observed ready pending message
	fields+="|$(condition Ready status)|$(condition Stalled status)$(condition Reconciling status)"
	fields+="|$(condition Stalled message)$(condition Reconciling message)"
	status=$(in_kafka get "$1" -o "jsonpath=$fields") || return
	IFS='|' read -r generation observed ready pending message <<<"$status"
	echo "$message"
	[ "$generation" = "$observed" ] && [ "$ready" = True ] && [[ $pending != *True* ]]
}

# Usage: condition TYPE FIELD. Prints a JSONPath expression.
condition() { printf '{.status.conditions[?(@.type=="%s")].%s}' "$1" "$2"; }
