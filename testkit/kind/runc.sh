#!/bin/bash
# Runs runc without the capabilities that the host lacks. Docker 20.10 requests all capabilities for
# a privileged container, which fails on such a host.
set -euo pipefail

previous=''
for argument; do
  case $previous in
  --bundle) file=$argument/config.json ;;
  --process) file=$argument ;;
  esac
  previous=$argument
done

if [ -n "${file-}" ]; then
  held=$(setpriv --dump | sed -n 's/^Capability bounding set: //p')
  reduced=$(jq --arg held ",$held," '(.process // .).capabilities[]? |=
    map(select("," + (.[4:] | ascii_downcase) + "," | inside($held)))' "$file")
  printf '%s\n' "$reduced" >"$file"
fi
exec runc "$@"
