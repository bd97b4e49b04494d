//! HTTP client for Confluent-compatible schema registries.
