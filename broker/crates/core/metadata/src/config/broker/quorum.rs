//! The metadata quorum, registration and heartbeats.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "broker.heartbeat.interval.ms",
        ConfigType::Int,
        "2000",
        "Interval between a broker's heartbeats to the controller, in ms.",
    )
    .at_least(1),
    null("broker.rack", ConfigType::String, "Rack of this broker."),
    def(
        "barnabas.broker.silence.timeout.ms",
        ConfigType::Int,
        "2000",
        "Time without a response after which the active controller fences a broker that it can \
         connect to, in ms; broker.session.timeout.ms applies if it is lower. Not a config of \
         Apache Kafka.",
    )
    .at_least(1000)
    .internal(),
    def(
        "barnabas.client.failover.enable",
        ConfigType::Boolean,
        "true",
        "Whether this broker helps librdkafka clients to find new leaders when another broker \
         fails: it delays Metadata after a crash, and closes their connections if a broker \
         falls silent. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "broker.session.timeout.ms",
        ConfigType::Int,
        "9000",
        "Time without a heartbeat after which a broker is fenced, in ms.",
    )
    .at_least(1),
    null(
        "controller.listener.names",
        ConfigType::List,
        "Listeners of the controller; the first is used to reach it.",
    )
    .required()
    .high(),
    def(
        "controller.performance.always.log.threshold.ms",
        ConfigType::Long,
        "2000",
        "Controller events slower than this are logged, in ms.",
    )
    .at_least(0)
    .internal()
    .inert(reason::TRACE),
    def(
        "controller.performance.sample.period.ms",
        ConfigType::Long,
        "60000",
        "Interval between samples of controller events, in ms.",
    )
    .at_least(100)
    .internal()
    .inert(reason::TRACE),
    def(
        "controller.quorum.append.linger.ms",
        ConfigType::Int,
        "25",
        "How long the leader collects records before it writes them, in ms.",
    )
    .at_least(0)
    .inert(reason::LINGER),
    def(
        "controller.quorum.auto.join.enable",
        ConfigType::Boolean,
        "false",
        "Whether a controller adds itself to the voters.",
    )
    .low(),
    def(
        "controller.quorum.bootstrap.servers",
        ConfigType::List,
        "",
        "Controller addresses used to discover the quorum.",
    )
    .high(),
    def(
        "controller.quorum.election.backoff.max.ms",
        ConfigType::Int,
        "1000",
        "Maximum backoff after a lost election, in ms.",
    )
    .at_least(0)
    .high(),
    def(
        "controller.quorum.election.timeout.ms",
        ConfigType::Int,
        "1000",
        "Wait for votes before a new election starts, in ms.",
    )
    .at_least(0)
    .high(),
    def(
        "controller.quorum.fetch.max.bytes",
        ConfigType::Int,
        "1048576",
        "Maximum bytes in a metadata fetch.",
    )
    .at_least(1)
    .low(),
    def(
        "controller.quorum.fetch.snapshot.max.bytes",
        ConfigType::Int,
        "1048576",
        "Maximum bytes in a part of a snapshot.",
    )
    .at_least(1)
    .low(),
    def(
        "controller.quorum.fetch.timeout.ms",
        ConfigType::Int,
        "2000",
        "Time without a fetch response from the leader after which an election starts, in ms.",
    )
    .at_least(0)
    .high(),
    def(
        "controller.quorum.request.timeout.ms",
        ConfigType::Int,
        "2000",
        "Timeout of requests between controllers, in ms.",
    )
    .at_least(0),
    def(
        "controller.quorum.retry.backoff.ms",
        ConfigType::Int,
        "20",
        "Backoff before retrying a request between controllers, in ms.",
    )
    .at_least(0)
    .low(),
    def("controller.quorum.voters", ConfigType::List, "", "Static voters, as `id@host:port,…`.")
        .high(),
    def(
        "initial.broker.registration.timeout.ms",
        ConfigType::Int,
        "60000",
        "Timeout of the initial registration, after which the process exits, in ms.",
    )
    .at_least(1),
    def(
        "internal.metadata.delete.delay.millis",
        ConfigType::Long,
        "60000",
        "How long removed metadata segments stay on disk, in ms.",
    )
    .low()
    .internal()
    .inert(reason::INTERNAL),
    null(
        "internal.metadata.log.segment.bytes",
        ConfigType::Int,
        "Metadata segment size without a lower bound, for tests.",
    )
    .low()
    .internal()
    .inert(reason::INTERNAL),
    def(
        "internal.metadata.max.batch.size.in.bytes",
        ConfigType::Int,
        "8388608",
        "Maximum size of a batch of metadata records, in bytes.",
    )
    .low()
    .internal()
    .inert(reason::INTERNAL),
    null(
        "metadata.log.dir",
        ConfigType::String,
        "Directory of the metadata log; the first of `log.dirs` when not set.",
    )
    .high(),
    def(
        "metadata.log.max.record.bytes.between.snapshots",
        ConfigType::Long,
        "20971520",
        "Bytes of metadata records after which a snapshot is made.",
    )
    .at_least(1)
    .high(),
    def(
        "metadata.log.max.snapshot.interval.ms",
        ConfigType::Long,
        "3600000",
        "Time after which a snapshot is made if there was a change, in ms; 0 = never by time.",
    )
    .at_least(0)
    .high(),
    def(
        "metadata.log.segment.bytes",
        ConfigType::Int,
        "1073741824",
        "Size at which a new metadata segment starts, in bytes.",
    )
    .at_least(8_388_608)
    .high(),
    def(
        "metadata.log.segment.ms",
        ConfigType::Long,
        "604800000",
        "Age at which a new metadata segment starts, in ms.",
    )
    .high(),
    def(
        "metadata.max.idle.interval.ms",
        ConfigType::Int,
        "500",
        "Time after which an idle controller writes a no-op record, in ms; 0 = never.",
    )
    .at_least(0)
    .low(),
    def(
        "metadata.max.retention.bytes",
        ConfigType::Long,
        "104857600",
        "Total size of the metadata log and snapshots above which old files are deleted, in bytes.",
    )
    .high(),
    def(
        "metadata.max.retention.ms",
        ConfigType::Long,
        "604800000",
        "Age after which metadata segments and snapshots are deleted, in ms.",
    )
    .high(),
];
