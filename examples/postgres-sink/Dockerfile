# Run `mvn dependency:copy-dependencies` first.
FROM docker.io/library/busybox:1.37
COPY target/dependency/*-plugin.tar.gz /tmp/plugin.tar.gz
RUN mkdir /plugin && tar -xzf /tmp/plugin.tar.gz --strip-components=1 -C /plugin
USER 1000
