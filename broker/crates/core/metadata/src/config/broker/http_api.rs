//! The Schema Registry, the REST proxy and their HTTP listeners.

use crate::config::define::{def, null};
use crate::config::{ConfigDef, ConfigType};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "http.api.allowed.hosts",
        ConfigType::List,
        "",
        "Domain names that an HTTP API without TLS or SASL accepts in `Host`, such as \
         `*.example.com` or `*`, besides advertised hosts, IP addresses and names without a dot. \
         Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "http.api.idle.timeout.ms",
        ConfigType::Int,
        "120000",
        "Time that an HTTP API waits for the headers of the next request, in ms. Not a config of \
         Apache Kafka.",
    )
    .at_least(1)
    .internal(),
    def(
        "http.api.max.buffered.bytes",
        ConfigType::Long,
        "67108864",
        "Memory of each HTTP API for requests and unsent responses, in bytes; raised to four times \
         `http.api.max.request.bytes`. Not a config of Apache Kafka.",
    )
    .at_least(1 << 20)
    .internal(),
    def(
        "http.api.max.connections",
        ConfigType::Int,
        "2048",
        "Maximum number of connections to each HTTP API. Not a config of Apache Kafka.",
    )
    .at_least(1)
    .internal(),
    def(
        "http.api.max.request.bytes",
        ConfigType::Int,
        "8388608",
        "Maximum size of an HTTP request body, in bytes. Not a config of Apache Kafka.",
    )
    .between(1024, 64 << 20)
    .internal(),
    def(
        "http.api.transfer.timeout.ms",
        ConfigType::Int,
        "30000",
        "Time that an HTTP client has to send a request body or to read a response, in ms. Not a \
         config of Apache Kafka.",
    )
    .at_least(1)
    .internal(),
    def(
        "rest.proxy.consumer.instance.timeout.ms",
        ConfigType::Int,
        "300000",
        "Idle time after which the REST proxy deletes a consumer instance, in ms. Not a config of \
         Apache Kafka.",
    )
    .at_least(1000)
    .internal(),
    def(
        "rest.proxy.consumer.instances.max",
        ConfigType::Int,
        "1000",
        "Maximum number of REST proxy consumer instances on a broker. Not a config of Apache \
         Kafka.",
    )
    .at_least(0)
    .internal(),
    def(
        "rest.proxy.consumer.instances.per.user.max",
        ConfigType::Int,
        "250",
        "Maximum number of REST proxy consumer instances of one principal on a broker. Not a \
         config of Apache Kafka.",
    )
    .at_least(0)
    .internal(),
    null(
        "rest.proxy.listener",
        ConfigType::String,
        "Enables the REST proxy on `NAME://host:port`, with the TLS and authentication of the \
         Kafka listener `NAME`. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "schema.registry.listener",
        ConfigType::String,
        "Enables the Schema Registry on `NAME://host:port`, with the TLS and authentication of the \
         Kafka listener `NAME`. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "schema.registry.max.bytes",
        ConfigType::Long,
        "268435456",
        "Memory for schemas and their settings on each broker, in bytes; beyond it, only tenants \
         and users that hold little can add up to an eighth more. Not a config of Apache Kafka.",
    )
    .at_least(1 << 20)
    .internal(),
    def(
        "schema.registry.takeover",
        ConfigType::Boolean,
        "false",
        "Allows writes to a `_schemas` topic that another registry has written. Stop that registry \
         first. Not a config of Apache Kafka.",
    )
    .internal(),
];
