//! Listeners and connections.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, Validator};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    null(
        "advertised.listeners",
        ConfigType::List,
        "Addresses advertised to clients. Defaults to `listeners`.",
    )
    .high(),
    null(
        "barnabas.hold.token",
        ConfigType::String,
        "A broker that starts with this config rejects clients until the cluster-wide dynamic \
         config has the same value. Not a config of Apache Kafka.",
    )
    .cluster_wide()
    .internal(),
    def(
        "barnabas.http.listener",
        ConfigType::String,
        "",
        "Address of /livez, /readyz and /metrics, as `address:port` with an IP address, such as \
         `0.0.0.0:8080`; empty = none. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.migration.protocol.map",
        ConfigType::List,
        "",
        "Additional security protocols that listeners accept during a migration: \
         `NAME:PROTOCOL`, as in `listener.security.protocol.map`. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "connection.failed.authentication.delay.ms",
        ConfigType::Int,
        "100",
        "Delay before responding to a failed authentication, in ms.",
    )
    .at_least(0)
    .low(),
    def(
        "connections.max.idle.ms",
        ConfigType::Long,
        "600000",
        "Idle time after which a connection is closed, in ms; -1 = never.",
    ),
    def(
        "connections.max.reauth.ms",
        ConfigType::Long,
        "0",
        "Time after which a client must authenticate again, in ms; 0 = never. \
         `listener.name.<listener>.connections.max.reauth.ms` is for a single listener.",
    ),
    null(
        "early.start.listeners",
        ConfigType::List,
        "Listeners that open before the authorizer is ready.",
    )
    .high()
    .inert(reason::EARLY),
    null("inter.broker.listener.name", ConfigType::String, "Listener for inter-broker traffic."),
    def(
        "listener.security.protocol.map",
        ConfigType::String,
        "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "Security protocol of each listener name.",
    )
    .low(),
    def(
        "listeners",
        ConfigType::List,
        "PLAINTEXT://:9092",
        "Addresses to listen on, as `NAME://host:port`.",
    )
    .high(),
    def(
        "max.connection.creation.rate",
        ConfigType::Int,
        "2147483647",
        "New connections per second. `listener.name.<listener>.max.connection.creation.rate` is \
         for a single listener.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "max.connections",
        ConfigType::Int,
        "2147483647",
        "Maximum number of client connections, capped at three quarters of the open file limit. \
         Connections from other nodes are always accepted on a dedicated listener \
         (`inter.broker.listener.name`). `listener.name.<listener>.max.connections` is for a \
         single listener.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "max.connections.per.ip",
        ConfigType::Int,
        "2147483647",
        "Maximum number of connections per IP address.",
    )
    .at_least(0)
    .cluster_wide(),
    def(
        "max.connections.per.ip.overrides",
        ConfigType::String,
        "",
        "Per-address overrides of `max.connections.per.ip`.",
    )
    .check(Validator::AddressLimits)
    .cluster_wide(),
    def("num.network.threads", ConfigType::Int, "3", "Threads that read and write sockets.")
        .at_least(1)
        .high()
        .cluster_wide()
        .inert(reason::ASYNC),
    def(
        "queued.max.request.bytes",
        ConfigType::Long,
        "104857600",
        "Total memory for incoming client requests, in bytes; requests up to 64 KiB are exempt. \
         Larger requests wait while it is exhausted. If not set, it is at most an eighth of the \
         memory limit, and a request above that is rejected. If set, one request of \
         `socket.request.max.bytes` always fits. -1 = no limit (the default of Apache Kafka).",
    ),
    def("queued.max.requests", ConfigType::Int, "500", "Requests that may wait for a thread.")
        .at_least(1)
        .high()
        .inert(reason::ASYNC),
    def(
        "security.inter.broker.protocol",
        ConfigType::String,
        "PLAINTEXT",
        "Security protocol among brokers when `inter.broker.listener.name` is not set.",
    )
    .check(Validator::OneOf(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"])),
    def(
        "socket.connection.setup.timeout.max.ms",
        ConfigType::Long,
        "30000",
        "Maximum time for one attempt to connect to another node, in ms.",
    ),
    def(
        "socket.connection.setup.timeout.ms",
        ConfigType::Long,
        "10000",
        "How long a request waits for a connection to another node, in ms. 2000 unless set.",
    ),
    def(
        "socket.listen.backlog.size",
        ConfigType::Int,
        "50",
        "Connections that may wait to be accepted.",
    )
    .at_least(1)
    .inert(reason::BACKLOG),
    def(
        "socket.receive.buffer.bytes",
        ConfigType::Int,
        "-1",
        "SO_RCVBUF of connections, in bytes; -1: sized by the kernel (Apache Kafka: 102400).",
    )
    .at_least(-1)
    .high(),
    def(
        "socket.request.max.bytes",
        ConfigType::Int,
        "104857600",
        "Maximum request size, in bytes.",
    )
    .at_least(1)
    .high(),
    def(
        "socket.send.buffer.bytes",
        ConfigType::Int,
        "-1",
        "SO_SNDBUF of connections, in bytes; -1: sized by the kernel (Apache Kafka: 102400).",
    )
    .at_least(-1)
    .high(),
];
