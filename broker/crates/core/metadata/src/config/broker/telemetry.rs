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
        "File with the authorities that a collector at an `https` address is trusted by; without \
         it, those that the machine trusts. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "kafka.metrics.polling.interval.secs",
        ConfigType::Int,
        "10",
        "Time between two rounds of metric reporters, s.",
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
    def("metrics.sample.window.ms", ConfigType::Long, "30000", "Length of such a sample, ms.")
        .at_least(1)
        .low()
        .inert(reason::JMX),
    def(
        "telemetry.max.bytes",
        ConfigType::Int,
        "1048576",
        "Largest push of client metrics, decompressed, bytes.",
    )
    .at_least(1)
    .low(),
];
