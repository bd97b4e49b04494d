//! Metrics and client telemetry.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    null(
        "barnabas.telemetry.otlp.endpoint",
        ConfigType::String,
        "Address of an OpenTelemetry collector that gets the metrics of clients, such as \
         `http://collector:4318`; without it, clients send none. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.telemetry.otlp.truststore.location",
        ConfigType::String,
        "File with the CA certificates that verify an `https` collector. Defaults to the system \
         CAs. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "kafka.metrics.polling.interval.secs",
        ConfigType::Int,
        "10",
        "Interval between rounds of metric reporters, in seconds.",
    )
    .at_least(1)
    .low()
    .inert(reason::JMX),
    def("kafka.metrics.reporters", ConfigType::List, "", "Java classes that report metrics.")
        .low()
        .default_only(reason::JVM),
    def(
        "metric.reporters",
        ConfigType::List,
        "org.apache.kafka.common.metrics.JmxReporter",
        "Java classes that report metrics.",
    )
    .low()
    .cluster_wide()
    .default_only(reason::JVM),
    def("metrics.num.samples", ConfigType::Int, "2", "Samples kept per metric.")
        .at_least(1)
        .low()
        .inert(reason::JMX),
    def("metrics.recording.level", ConfigType::String, "INFO", "Level of detail of metrics.")
        .low()
        .inert(reason::JMX),
    def("metrics.sample.window.ms", ConfigType::Long, "30000", "Duration of each sample, in ms.")
        .at_least(1)
        .low()
        .inert(reason::JMX),
    def(
        "telemetry.max.bytes",
        ConfigType::Int,
        "1048576",
        "Maximum size of a push of client metrics, decompressed, in bytes.",
    )
    .at_least(1)
    .low(),
];
