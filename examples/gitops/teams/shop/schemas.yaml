# Other teams read this topic, so the registry rejects changes that would break them.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {name: shop.public.orders-value}
spec:
  clusterRef: {name: events, namespace: kafka}
  compatibility: FULL
  schema: |
    {
      "type": "record",
      "name": "Order",
      "fields": [
        {"name": "item", "type": "string"},
        {"name": "cents", "type": "long"}
      ]
    }
