# Run `mvn package` first.
FROM docker.io/library/eclipse-temurin:25-jre
COPY target/lib /app/lib
COPY target/order-counts.jar /app/
USER 1000
ENTRYPOINT ["java", "-jar", "/app/order-counts.jar"]
