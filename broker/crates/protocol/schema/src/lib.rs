//! Avro, Protobuf and JSON Schema: canonical text, compatibility and record encoding.
