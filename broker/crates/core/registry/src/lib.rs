//! Schema Registry state and rules, in Confluent's `_schemas` format.
