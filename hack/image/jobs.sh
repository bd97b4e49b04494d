#!/bin/sh
# Prints how many compiler processes fit into the available memory: at most one per CPU. The VM of a
# container engine often has many CPUs and little memory.
# Usage: jobs.sh dev|release [MEMINFO_FILE]
set -eu

# The reserve covers what the largest crate needs beyond the share of a job.
reserve_mib=1024
job_mib=1024
[ "$1" != dev ] || job_mib=768

jobs=1
while read -r name kib _; do
	[ "$name" != MemAvailable: ] || jobs=$(((kib / 1024 - reserve_mib) / job_mib))
done <"${2:-/proc/meminfo}"
[ "$jobs" -le "$(nproc)" ] || jobs=$(nproc)
[ "$jobs" -ge 1 ] || jobs=1
echo "$jobs"
