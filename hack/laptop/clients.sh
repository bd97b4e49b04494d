# shellcheck shell=bash
# Sets up clients in the cluster and on the host.

# Usage: round_trip CLI_IMAGE
round_trip() {
	step 'Producing a record as the KafkaUser orders-app and consuming it'
	# Replace the pod, so that `kubectl exec` cannot pick one that is about to terminate.
	in_kafka delete deployment/cli --ignore-not-found --cascade=foreground \
		--timeout "${TIMEOUT}s" >/dev/null
	sed "s|CLI_IMAGE|$1|" hack/laptop/cli.yaml | in_kafka apply -f -
	in_kafka rollout status deployment/cli --timeout "${TIMEOUT}s" >/dev/null ||
		fail_with_pods 'the CLI pod did not start'
	local record="hello from $PLATFORM $RANDOM$RANDOM" consumed
	in_kafka exec -i deployment/cli -- /barnabas produce orders <<<"$record" ||
		fail_with_pods 'could not produce to the topic orders'
	consumed=$(in_kafka exec deployment/cli -- \
		/barnabas consume orders -o @-10m --exit --grep "$record") ||
		fail_with_pods 'could not consume from the topic orders'
	[[ $consumed == *"$record"* ]] || fail_with_pods "the record '$record' was not consumed"
	echo "$consumed"
}

secret_value() {
	in_kafka get secret/orders-app -o "go-template={{index .data \"$1\" | base64decode}}"
}

write_client_settings() (
	umask 077
	secret_value ca.crt >"$STATE/ca.crt"
	secret_value client.properties |
		sed 's/^bootstrap\.servers=.*/bootstrap.servers=localhost:30050/' >"$STATE/client.properties"
	{
		echo bootstrap.servers=localhost:30050
		# The ports are not published on ::1.
		echo broker.address.family=v4
		echo "ssl.ca.location=$STATE/ca.crt"
		for key in security.protocol sasl.mechanisms sasl.username sasl.password; do
			printf '%s=' "$key"
			secret_value "$key"
			echo
		done
	} >"$STATE/kcat.conf"
)

describe_build() {
	if [ "$PROFILE" = release ]; then
		echo 'This is a release build.'
	else
		echo 'This is an unoptimized build: quick to compile, but too slow for measurements.'
		echo "For a release build: make $PLATFORM PROFILE=release"
	fi
}

# An existing cluster keeps its spec, which may have no console.
describe_console() {
	if [ -z "$(in_kafka get kafkacluster/events -o 'jsonpath={.spec.console.listener}')" ]; then
		echo 'Enable the console, and wait for the brokers to restart:'
		echo "  kubectl -n kafka patch kafkacluster events --type merge \\"
		echo "    -p '{\"spec\":{\"console\":{\"listener\":\"laptop\"}}}'"
	fi
	cat <<'END'
Open the console. Show the password, and forward the port:
  kubectl -n kafka get secret orders-app \
    -o go-template='{{.data.password | base64decode | println}}'
  kubectl -n kafka port-forward service/events-bootstrap 8083
Then go to https://localhost:8083, accept the cluster's own certificate and sign in as orders-app.
END
}

print_next_steps() {
	local quoted
	quoted=$(printf %q "$STATE")
	cat <<END

Barnabas is running on $PLATFORM after $((SECONDS / 60)) min $((SECONDS % 60)) s.

$(describe_build)

Point this shell at the cluster (your own kubeconfig is unchanged):
  export KUBECONFIG=$quoted/kubeconfig
  kubectl -n kafka get kafkaclusters,kafkatopics,kafkausers,kafkaschemas,pods

Produce and consume with the Barnabas CLI, which runs in a pod:
  echo hello | kubectl -n kafka exec -i deploy/cli -- /barnabas produce orders
  kubectl -n kafka exec deploy/cli -- /barnabas consume orders --exit

Or from this machine, at localhost:30050 (for Java, use client.properties in the same directory):
  echo hello | kcat -F $quoted/kcat.conf -P -t orders
  kcat -F $quoted/kcat.conf -C -t orders -e

To send an Avro record with curl, see docs/applications/http.md.

Try next:
  kubectl -n kafka delete pod events-brokers-1
  kubectl -n kafka patch kafkatopic orders --type merge -p '{"spec":{"partitions":6}}'

$(describe_console)

Deploy changed code as a rolling upgrade: make $PLATFORM
Delete the cluster and its data: make $PLATFORM-down
END
}
