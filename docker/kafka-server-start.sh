#!/bin/sh
# Starts a node from a properties file, in the foreground.
set -eu
usage="Usage: $0 FILE [--override NAME=VALUE]..."
case ${1-} in
  --help) echo "$usage" ;;
  '' | -*) echo "$usage" >&2; exit 2 ;;
  *) exec /usr/local/bin/barnabas-broker run --announce-ready --ignore-unknown --in-container \
    --config "$@" ;;
esac
