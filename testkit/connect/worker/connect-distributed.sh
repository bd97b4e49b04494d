#!/bin/sh
# Stands in for the script of the same name in the apache/kafka image. The JVM options trade peak
# throughput for a fast start on few cores.
set -eu
kafka=${0%/bin/*}
# shellcheck disable=SC2086 # Each variable is a list of options.
exec "$kafka/../java/bin/java" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData \
    -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote \
    ${KAFKA_HEAP_OPTS:--Xmx256m} ${KAFKA_LOG4J_OPTS:-} ${KAFKA_OPTS:-} \
    -cp "$kafka/libs/*" org.apache.kafka.connect.cli.ConnectDistributed "$@"
