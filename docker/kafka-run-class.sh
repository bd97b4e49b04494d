#!/bin/sh
# Stands in for the one Java class that start scripts call.
set -eu
usage="Usage: $0 kafka.docker.KafkaDockerWrapper setup OPTIONS (this image has no JVM)"
case "${1-} ${2-}" in
  '--help ') echo "$usage" ;;
  'kafka.docker.KafkaDockerWrapper setup')
    shift 2
    exec /usr/local/bin/barnabas-broker container-setup "$@" ;;
  *) echo "$usage" >&2; exit 2 ;;
esac
