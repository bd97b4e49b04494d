//! Fetching and replication.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, Validator};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "auto.leader.rebalance.enable",
        ConfigType::Boolean,
        "true",
        "Whether leadership moves back to preferred leaders.",
    )
    .high(),
    null(
        "barnabas.colocated.brokers",
        ConfigType::String,
        "Groups of brokers that share a machine, such as `0+3,1+4`. New replicas of a partition \
         prefer different machines. The operator sets it. Not a config of Apache Kafka.",
    )
    .check(Validator::Machines)
    .cluster_wide()
    .internal(),
    def(
        "barnabas.min.insync.replicas.raise.enable",
        ConfigType::Boolean,
        "true",
        "Whether a higher `min.insync.replicas` in this node's file raises the cluster-wide \
         value. Off under the operator. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.replica.fetch.interval.ms",
        ConfigType::Int,
        "0",
        "Shortest interval between a follower's small fetches, in ms. Saves CPU at high request \
         rates, but delays commits by up to twice this time. Not a config of Apache Kafka.",
    )
    .between(0, 10)
    .internal(),
    def(
        "controller.socket.timeout.ms",
        ConfigType::Int,
        "30000",
        "Socket timeout between controller and brokers, in ms.",
    )
    .inert(reason::PEERS),
    def(
        "delete.records.purgatory.purge.interval.requests",
        ConfigType::Int,
        "1",
        "Requests between purges of waiting DeleteRecords.",
    )
    .inert(reason::PURGATORY),
    def("fetch.max.bytes", ConfigType::Int, "57671680", "Maximum bytes in a Fetch response.")
        .at_least(1024),
    def(
        "fetch.purgatory.purge.interval.requests",
        ConfigType::Int,
        "1000",
        "Requests between purges of waiting fetches.",
    )
    .inert(reason::PURGATORY),
    def(
        "leader.imbalance.check.interval.seconds",
        ConfigType::Long,
        "300",
        "Interval between leader imbalance checks, in seconds.",
    )
    .at_least(1)
    .high(),
    def(
        "max.incremental.fetch.session.cache.slots",
        ConfigType::Int,
        "1000",
        "Fetch sessions that are kept.",
    )
    .at_least(0),
    def(
        "num.replica.fetchers",
        ConfigType::Int,
        "1",
        "Fetchers per source broker. Unless this is set, a busy source gets more.",
    )
    .at_least(1)
    .high()
    .cluster_wide(),
    def(
        "producer.purgatory.purge.interval.requests",
        ConfigType::Int,
        "1000",
        "Requests between purges of waiting produces.",
    )
    .inert(reason::PURGATORY),
    def(
        "replica.fetch.backoff.ms",
        ConfigType::Int,
        "1000",
        "Backoff after a failed fetch of a partition, in ms.",
    )
    .at_least(0),
    def(
        "replica.fetch.max.bytes",
        ConfigType::Int,
        "1048576",
        "Bytes per partition in a follower's fetch.",
    )
    .at_least(0),
    def(
        "replica.fetch.min.bytes",
        ConfigType::Int,
        "1",
        "Bytes that a follower's fetch waits for.",
    )
    .high(),
    def(
        "replica.fetch.response.max.bytes",
        ConfigType::Int,
        "10485760",
        "Maximum bytes in a follower's fetch.",
    )
    .at_least(0),
    def(
        "replica.fetch.wait.max.ms",
        ConfigType::Int,
        "500",
        "Maximum wait of a follower's fetch, in ms.",
    )
    .high(),
    def(
        "replica.high.watermark.checkpoint.interval.ms",
        ConfigType::Long,
        "5000",
        "Interval between checkpoints of high watermarks, in ms.",
    )
    .at_least(1)
    .high(),
    def(
        "replica.lag.time.max.ms",
        ConfigType::Long,
        "30000",
        "Lag after which a follower leaves the ISR, in ms.",
    )
    .high(),
    null(
        "replica.selector.class",
        ConfigType::String,
        "Selects the replica that a consumer reads from: by rack, or always the leader.",
    )
    .check(Validator::OneOf(&[
        "org.apache.kafka.common.replica.LeaderSelector",
        "org.apache.kafka.common.replica.RackAwareReplicaSelector",
    ])),
    def(
        "replica.socket.receive.buffer.bytes",
        ConfigType::Int,
        "65536",
        "SO_RCVBUF of connections between brokers.",
    )
    .high()
    .inert(reason::SOCKETS),
    def(
        "replica.socket.timeout.ms",
        ConfigType::Int,
        "30000",
        "How long a follower waits for a response from the leader, in ms. Unless set, starts at \
         5000 and doubles after each timeout.",
    )
    .high(),
    def(
        "unclean.leader.election.enable",
        ConfigType::Boolean,
        "false",
        "Whether a replica that may miss records may become leader when no other can.",
    )
    .high()
    .cluster_wide(),
    def(
        "unclean.leader.election.interval.ms",
        ConfigType::Long,
        "300000",
        "Interval between checks for leaderless partitions, in ms.",
    )
    .at_least(1)
    .internal(),
];
