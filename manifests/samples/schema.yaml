# The Avro schema for values in the topic orders. A compatible change adds a version, and deleting
# this resource retains the subject.
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata:
  name: orders-value
spec:
  clusterRef:
    name: events
  schema: |
    {
      "type": "record",
      "name": "Order",
      "fields": [
        {"name": "item", "type": "string"},
        {"name": "quantity", "type": "int"}
      ]
    }
