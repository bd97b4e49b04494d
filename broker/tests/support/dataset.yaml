# Each key, value and header has its bytes as `text` or `hex`. `decoded` is what the application
# serialized: never derive it, or the bytes, with Barnabas. A schema is [key or value, ID, content].

# Python's json.dumps escapes all non-ASCII text, and Go's encoding/json escapes & < >.
# OpenTelemetry adds the headers of W3C Trace Context.
- name: shop.orders
  format: json
  records:
    - offset: 0
      key: {text: order-7}
      value: &order
        text: '{"id": 7, "city": "M\u00fcnchen", "items": [{"name": "\u62b9\u8336 \ud83c\udf75"}]}'
        decoded: {id: 7, city: München, items: [{name: 抹茶 🍵}]}
      headers:
        - &trace [traceparent, {text: 00-7d3f1c9a52e84b06a1c47e90b35d28f4-5be2a0917c64d3f8-01}]
        - [tracestate, {text: "ot=th:0,shop=eu"}]
    - offset: 1
      key: {text: order-8}
      value:
        text: '{"id":8,"city":"Київ","url":"https://shop.example/?a=1\u0026b=2"}'
        decoded: {id: 8, city: Київ, url: "https://shop.example/?a=1&b=2"}

# Spring's DeadLetterPublishingRecoverer, with big-endian integers. The stack trace is abridged.
- name: shop.orders-dlt
  format: json
  records:
    - offset: 0
      key: {text: order-7}
      value: *order
      headers:
        - *trace
        - [tracestate, {text: "ot=th:0,shop=eu"}]
        - - kafka_dlt-exception-fqcn
          - text: org.springframework.kafka.listener.ListenerExecutionFailedException
        - [kafka_dlt-exception-cause-fqcn, {text: java.lang.IllegalStateException}]
        - [kafka_dlt-exception-message, {text: Listener failed; no price}]
        - - kafka_dlt-exception-stacktrace
          - text: |
              org.springframework.kafka.listener.ListenerExecutionFailedException: Listener failed
              	at org.springframework.kafka.listener.KafkaMessageListenerContainer$ListenerConsumer.decorateException(KafkaMessageListenerContainer.java:2961)
              	at org.springframework.kafka.listener.KafkaMessageListenerContainer$ListenerConsumer.doInvokeOnMessage(KafkaMessageListenerContainer.java:2902)
              	at org.springframework.kafka.listener.KafkaMessageListenerContainer$ListenerConsumer.invokeOnMessage(KafkaMessageListenerContainer.java:2866)
              	at org.springframework.kafka.listener.KafkaMessageListenerContainer$ListenerConsumer.invokeListener(KafkaMessageListenerContainer.java:2168)
              	at org.springframework.kafka.listener.KafkaMessageListenerContainer$ListenerConsumer.pollAndInvoke(KafkaMessageListenerContainer.java:1506)
              	at org.springframework.kafka.listener.KafkaMessageListenerContainer$ListenerConsumer.run(KafkaMessageListenerContainer.java:1335)
              	at java.base/java.lang.Thread.run(Thread.java:1583)
              Caused by: java.lang.IllegalStateException: no price
              	at example.shop.billing.OrderListener.onMessage(OrderListener.java:31)
              	... 6 more
        - [kafka_dlt-original-topic, {text: shop.orders}]
        - [kafka_dlt-original-partition, {hex: "00000000", decoded: 0}]
        - [kafka_dlt-original-offset, {hex: "0000000000000000", decoded: 0}]
        - [kafka_dlt-original-timestamp, {hex: "0000018bcfe56800", decoded: 1700000000000}]
        - [kafka_dlt-original-timestamp-type, {text: CreateTime}]
        - [kafka_dlt-original-consumer-group, {text: billing}]

# Kafka's LongSerializer. Both keys start like Confluent's wire format, with the IDs 0 and 238.
- name: shop.stock
  format: binary
  records:
    - {offset: 0, key: &long {hex: "000000000000002a", decoded: 42}, value: {text: in stock}}
    - {offset: 1, key: {hex: "00000000ee6b2800", decoded: 4000000000}, value: {text: ""}}
    - {offset: 2, key: *long, value: null}

# Confluent's wire format: a zero byte, a 4-byte schema ID, then the data. Debezium 2.5 for
# PostgreSQL with AvroConverter: an insert, a delete and its tombstone. `note` is nullable. The
# schemas omit Connect's annotations, which do not affect the bytes.
- name: shop.public.products
  format: avro
  schemas:
    - [key, 1, {type: record, name: shop.public.products.Key, fields: [{name: id, type: int}]}]
    - [value, 2, {type: record, name: Envelope, namespace: shop.public.products, fields: [
        {name: before, default: null, type: ["null", {type: record, name: Value, fields: [
          {name: id, type: int}, {name: note, type: ["null", string], default: null}]}]},
        {name: after, type: ["null", Value], default: null},
        {name: source, type: {type: record, name: io.debezium.connector.postgresql.Source, fields: [
          {name: version, type: string}, {name: connector, type: string},
          {name: name, type: string}, {name: ts_ms, type: long},
          {name: snapshot, type: [string, "null"], default: "false"}, {name: db, type: string},
          {name: sequence, type: ["null", string], default: null}, {name: schema, type: string},
          {name: table, type: string}, {name: txId, type: &optional ["null", long], default: null},
          {name: lsn, type: *optional, default: null},
          {name: xmin, type: *optional, default: null}]}},
        {name: op, type: string}, {name: ts_ms, type: *optional, default: null},
        {name: transaction, default: null, type: ["null", {type: record, name: event.block, fields: [
          {name: id, type: string}, {name: total_order, type: long},
          {name: data_collection_order, type: long}]}]}]}]
  records:
    - offset: 0
      key: &product {schema_id: 1, hex: "00 00000001 54", decoded: {id: 42}}
      value:
        schema_id: 2
        hex: 00 00000002 00025402124772c3b6c39f65204d16322e352e342e46696e616c14706f737467726573716c
          0873686f7080a0abfef962000a66616c73650873686f7002225b6e756c6c2c223234303233313238225d0c7075
          626c69631070726f647563747302e60b02b0c1f41600026302f4a3abfef96200
        decoded: {before: null, op: c, ts_ms: {long: 1700000000250}, transaction: null,
          after: {shop.public.products.Value: {id: 42, note: {string: Größe M}}},
          source: {version: 2.5.4.Final, connector: postgresql, name: shop, ts_ms: 1700000000000,
            snapshot: {string: "false"}, db: shop, sequence: {string: '[null,"24023128"]'},
            schema: public, table: products, txId: {long: 755}, lsn: {long: 24023128}, xmin: null}}
    - offset: 1
      key: *product
      value:
        schema_id: 2
        hex: 00 00000002 0254000016322e352e342e46696e616c14706f737467726573716c0873686f70c0c9b2fef9
          62000a66616c73650873686f70022e5b223234303233343030222c223234303233343536225d0c7075626c6963
          1070726f647563747302e80b02c0c6f41600026402b4cdb2fef96200
        decoded: {after: null, op: d, ts_ms: {long: 1700000060250}, transaction: null,
          before: {shop.public.products.Value: {id: 42, note: null}},
          source: {version: 2.5.4.Final, connector: postgresql, name: shop, ts_ms: 1700000060000,
            snapshot: {string: "false"}, db: shop, sequence: {string: '["24023400","24023456"]'},
            schema: public, table: products, txId: {long: 756}, lsn: {long: 24023456}, xmin: null}}
    - {offset: 2, key: *product, value: null}

# For Protobuf, a message index follows the schema ID: a zero byte selects the first message.
# `decoded` uses the JSON mapping, with defaults: lowerCamelCase names, 64-bit integers as strings.
- name: shop.payments
  format: protobuf
  schemas:
    - [value, 3, 'syntax = "proto3"; message Payment { int64 order_id = 1; string pay_method = 2; }']
  records:
    - offset: 0
      commits: false
      key: {text: order-7}
      value: {schema_id: 3, hex: "00 00000003 00 0807", decoded: {orderId: "7", payMethod: ""}}
    - offset: 2
      commits: true
      key: {text: order-7}
      value: {schema_id: 3, hex: "00 00000003 00 0807 120463617264",
        decoded: {orderId: "7", payMethod: card}}
