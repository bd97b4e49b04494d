# A broker and a topic on the drop-in image (docs/start/local.md). Clients on
# this host connect to 127.0.0.1:9092, those in other containers to kafka:19092.
name: barnabas-example
services:
  kafka:
    image: localhost/barnabas/kafka:0.6.0
    ports:
    # There is no authentication, so accept connections only from this host.
    - 127.0.0.1:9092:9092
    volumes:
    - data:/var/lib/kafka/data
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: HOST://:9092,PLAINTEXT://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: HOST://127.0.0.1:9092,PLAINTEXT://kafka:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    healthcheck:
      test: /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092
      interval: 2s
      retries: 30
  create-topics:
    image: localhost/barnabas/kafka:0.6.0
    depends_on:
      kafka:
        condition: service_healthy
    command: >-
      /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:19092
      --create --if-not-exists --topic greetings --partitions 3
volumes:
  data:
