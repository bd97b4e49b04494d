//! Configs of topics, brokers and groups, log levels and client quotas.

pub(super) mod alter_client_quotas;
pub(super) mod alter_configs;
mod backup_damage;
pub(super) mod broker_loggers;
pub(super) mod config_resource;
mod connections;
mod dead_letter_topic;
pub(super) mod describe_client_quotas;
pub(super) mod describe_configs;
pub(super) mod incremental_alter_configs;
mod links;
pub(super) mod list_config_resources;
mod registry_topic;
mod resource_id;
mod sizes;
pub(super) mod tenant_defaults;
mod tenants;
mod throttled_replicas;
mod tls_change;
mod transactional_ids;
