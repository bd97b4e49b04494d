//! Client quota entity types and keys (`ClientQuotaEntity`, `QuotaConfig`).

/// The entity type of users.
pub const USER: &str = "user";
/// The entity type of client ids.
pub const CLIENT_ID: &str = "client-id";
/// The entity type of addresses.
pub const IP: &str = "ip";

/// Bytes of Produce requests per second.
pub const PRODUCER_BYTE_RATE: &str = "producer_byte_rate";
/// Bytes of records fetched per second.
pub const CONSUMER_BYTE_RATE: &str = "consumer_byte_rate";
/// Time that requests take, in per cent of a thread.
pub const REQUEST_PERCENTAGE: &str = "request_percentage";
/// Partitions created and deleted per second.
pub const CONTROLLER_MUTATION_RATE: &str = "controller_mutation_rate";
/// Connections that an address opens per second.
pub const CONNECTION_CREATION_RATE: &str = "connection_creation_rate";
