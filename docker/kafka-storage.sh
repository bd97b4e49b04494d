#!/bin/sh
# Formats log directories, or generates a cluster ID.
set -eu
usage="Usage: $0 random-uuid | format OPTIONS (see format --help)"
case ${1-} in
  --help) echo "$usage" ;;
  random-uuid) exec /usr/local/bin/barnabas-broker "$@" ;;
  format) exec /usr/local/bin/barnabas-broker "$@" --ignore-unknown --in-container ;;
  *) echo "$usage" >&2; exit 2 ;;
esac
