#!/bin/sh
# Usage: root.sh DIR
# Adds a Java runtime, its shared libraries, a shell and the start script to an image's root.
set -eu
root=$1
# What Kafka Connect, Jetty, Log4j and Debezium load.
modules=java.se,jdk.management,jdk.net,jdk.security.auth,jdk.unsupported,jdk.zipfs
# For the Prometheus JMX exporter.
modules=$modules,jdk.httpserver

jlink -J-XX:TieredStopAtLevel=1 --add-modules "$modules" --no-header-files --no-man-pages \
    --output "$root/opt/java"
rm -r "$root/opt/java/legal"
# The class data sharing archive of the JDK's classes.
"$root/opt/java/bin/java" -Xshare:dump >/dev/null

lib=$root/opt/java/lib
ldd "$root/opt/java/bin/java" "$lib/server/libjvm.so" "$lib/libzip.so" "$lib/libnet.so" |
    grep -oE '[[:space:]]/(usr/)?lib[^ ]*' | sort -u | while read -r library; do
    install -D "$library" "$root$library"
done
# The native compression libraries in plugins also load these.
for library in libdl.so.2 libpthread.so.0; do
    install -D -t "$root/lib/x86_64-linux-gnu" "/lib/x86_64-linux-gnu/$library"
done
install -D /bin/busybox "$root/bin/sh"
install -D -t "$root/opt/kafka/bin" "$(dirname "$0")/connect-distributed.sh"
