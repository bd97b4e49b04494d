use std::collections::{BTreeMap, BTreeSet};

use super::*;

const SCOPES: [Scope; 4] = [Scope::Topic, Scope::Broker, Scope::Group, Scope::ClientMetrics];

fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn error_message(scope: Scope, name: &str, value: &str) -> String {
    alter(scope, name, AlterOp::Set, Some(value), None).unwrap_err().to_string()
}

fn stored(name: &str, op: AlterOp, value: &str, current: Option<&str>) -> Option<String> {
    alter(Scope::Topic, name, op, Some(value), current).expect("change should be valid")
}

/// Owns what [`Layers`] borrows.
#[derive(Default)]
struct Broker {
    broker: BTreeMap<String, String>,
    default_broker: BTreeMap<String, String>,
    file: BTreeMap<String, String>,
}

impl Broker {
    fn layers(&self) -> Layers<'_> {
        Layers { broker: &self.broker, default_broker: &self.default_broker, file: &self.file }
    }

    fn topic(&self, overrides: &[(&str, &str)]) -> TopicConfig {
        TopicConfig::resolve(&map(overrides), self.layers())
    }

    fn described(&self, overrides: &[(&str, &str)], name: &str) -> DescribedConfig {
        let described = describe_topic(&map(overrides), self.layers());
        described.into_iter().find(|described| described.name == name).expect(name)
    }
}

#[test]
fn defines_each_kafka_config_once() {
    // Topic: 37 + 1 internal + 6 of Barnabas. Broker: 379 + 3 dynamic throttles + 2 of the standard
    // authorizer + 83 of Barnabas. Group: 27. Client metrics: 3.
    for (scope, count) in SCOPES.into_iter().zip([44, 467, 27, 3]) {
        let names: BTreeSet<_> = definitions(scope).map(|definition| definition.name).collect();
        assert_eq!(names.len(), count, "{scope:?}");
        assert_eq!(definitions(scope).count(), count, "{scope:?}");
    }
}

#[test]
fn schema_validation_is_off_and_hidden_unless_set() {
    let (broker, name) = (Broker::default(), "value.schema.validation");
    assert_eq!(broker.topic(&[("schema.validation.mode", "report")]).schema_validation, None);
    assert!(describe_topic(&map(&[]), broker.layers()).iter().all(|it| it.name != name));
    let overrides = [(name, "payload"), ("value.subject.name.strategy", "RecordNameStrategy")];
    let value = Some(SchemaRule { checks_payload: true, strategy: SubjectStrategy::Record });
    let expected = SchemaValidation { key: None, value, is_enforced: true };
    assert_eq!(broker.topic(&overrides).schema_validation, Some(expected));
    assert_eq!(broker.described(&overrides, name).source, ConfigSource::Topic);
}

#[test]
fn topics_are_durable_unless_they_opt_out() {
    let mut broker = Broker::default();
    assert!(broker.topic(&[]).is_durable("t"));
    assert!(!broker.topic(&[(DURABLE_ACKS, "false")]).is_durable("t"));
    broker.file = map(&[(LOG_DURABLE_ACKS, "false")]);
    assert!(!broker.topic(&[]).is_durable("t"));
    assert!(!broker.topic(&[("flush.messages", "2")]).is_durable("t"));
    assert!(broker.topic(&[(DURABLE_ACKS, "true")]).is_durable("t"));
    broker.default_broker = map(&[(LOG_DURABLE_ACKS, "true")]);
    assert!(broker.topic(&[]).is_durable("t"));
}

#[test]
fn opt_out_spares_internal_topics_and_flush_messages_1() {
    let (broker, opt_out) = (Broker::default(), (DURABLE_ACKS, "false"));
    for topic in ["__consumer_offsets", "__share_group_state", "__transaction_state", "_schemas"] {
        assert!(broker.topic(&[opt_out]).is_durable(topic), "{topic}");
    }
    assert!(broker.topic(&[opt_out, ("flush.messages", "1")]).is_durable("t"));
}

#[test]
fn opt_out_is_hidden_unless_topic_sets_it() {
    let broker = Broker { file: map(&[(LOG_DURABLE_ACKS, "false")]), ..Broker::default() };
    assert!(describe_topic(&map(&[]), broker.layers()).iter().all(|it| it.name != DURABLE_ACKS));
    let described = broker.described(&[(DURABLE_ACKS, "false")], DURABLE_ACKS);
    assert_eq!(described.source, ConfigSource::Topic);
}

#[test]
fn every_default_is_valid() {
    for scope in SCOPES {
        for definition in definitions(scope) {
            if let Some(default) = definition.default {
                let value = check(definition, definition.name, default);
                let value = value.unwrap_or_else(|error| panic!("{error}"));
                assert_eq!(value.to_string(), default, "{}", definition.name);
            }
        }
    }
}

#[test]
fn only_the_first_broker_synonym_is_dynamic() {
    for definition in definitions(Scope::Topic) {
        for (index, synonym) in topic_synonyms(definition.name).enumerate() {
            let broker = lookup(Scope::Broker, synonym).expect("synonym should be defined");
            let dynamic = broker.update_mode == UpdateMode::ClusterWide;
            assert_eq!(dynamic, index == 0, "{synonym} of {}", definition.name);
        }
    }
}

#[test]
fn suggests_nearest_name_for_unknown_config() {
    let cases = [
        (Scope::Topic, "retention.msec", "retention.ms"),
        (Scope::Topic, "cleanup_policy", "cleanup.policy"),
        (Scope::Topic, "min.insync.replica", "min.insync.replicas"),
        (Scope::Broker, "log.dris", "log.dirs"),
        (Scope::Broker, "Advertised.Listeners2", "advertised.listeners"),
        (Scope::Group, "consumer.sesion.timeout.ms", "consumer.session.timeout.ms"),
    ];
    for (scope, name, nearest) in cases {
        let message = error_message(scope, name, "1");
        assert!(message.contains(name), "{message}");
        assert!(message.ends_with(&format!("Did you mean {nearest}?")), "{message}");
    }
    assert_eq!(error_message(Scope::Topic, "zzz", "1"), "Unknown topic config name: zzz.");
    // Removed in 4.0.
    let removed = ["message.format.version", "message.downconversion.enable"];
    assert!(removed.iter().all(|name| definition(Scope::Topic, name).is_none()));
}

#[test]
fn rejects_mistyped_and_out_of_bounds_values() {
    let cases = [
        ("retention.ms", "soon", "expected a 64-bit integer"),
        ("retention.ms", "-2", "must be at least -1"),
        ("segment.bytes", "100", "must be at least 1048576"),
        ("segment.bytes", "3000000000", "expected a 32-bit integer"),
        ("compression.type", "brotli", "must be one of uncompressed, zstd, lz4"),
        ("compression.gzip.level", "0", "must be between 1 and 9, or -1"),
        ("unclean.leader.election.enable", "yes", "expected true or false"),
        ("min.cleanable.dirty.ratio", "1.5", "must be between 0 and 1"),
        ("cleanup.policy", "delete,shrink", "must be a list of compact, delete, each once"),
        ("message.timestamp.type", "createtime", "must be one of CreateTime, LogAppendTime"),
    ];
    for (name, value, expected) in cases {
        let message = error_message(Scope::Topic, name, value);
        assert!(message.contains(expected), "{message}");
        assert!(message.contains(name), "{message}");
    }
    let long = "x".repeat(MAX_VALUE_LEN + 1);
    assert!(error_message(Scope::Topic, "compression.type", &long).contains("32768 bytes"));
}

#[test]
fn rejects_unsupported_values_with_the_reason() {
    let cases = [
        (Scope::Topic, "preallocate", "true", "not preallocated"),
        (Scope::Broker, "authorizer.class.name", "org.example.Acl", "metadata.authorizer"),
        (Scope::Broker, "metric.reporters", "org.example.Reporter", "no JVM"),
        (Scope::Broker, "ssl.provider", "BCFIPS", "must be empty or SunJSSE"),
    ];
    for (scope, name, value, reason) in cases {
        let message = error_message(scope, name, value);
        assert!(message.contains(reason), "{message}");
    }
    for (scope, name, default) in [
        (Scope::Topic, "preallocate", "FALSE"),
        (Scope::Topic, "cleanup.policy", "compact,delete"),
        (Scope::Broker, "sasl.enabled.mechanisms", "GSSAPI"),
        (Scope::Topic, "cleanup.policy", "delete,delete"),
        (Scope::Broker, "authorizer.class.name", ""),
        (Scope::Broker, "early.start.listeners", ""),
        (Scope::Broker, "replica.selector.class", ""),
        (Scope::Broker, "ssl.provider", ""),
    ] {
        let accepted = alter(scope, name, AlterOp::Set, Some(default), None);
        assert_eq!(accepted, Ok(Some(default.to_owned())), "{name}");
    }
}

#[test]
fn secrets_are_not_shown_in_errors() {
    let value = "hunter2".repeat(MAX_VALUE_LEN);
    let message = error_message(Scope::Broker, "delegation.token.secret.key", &value);
    assert!(!message.contains("hunter2"), "{message}");
}

#[test]
fn list_operations_start_from_stored_value_or_default() {
    use AlterOp::{Append, Subtract};
    let name = "cleanup.policy";
    assert_eq!(stored(name, Append, "delete", None).as_deref(), Some("delete"));
    assert_eq!(stored(name, Subtract, "delete", None).as_deref(), Some(""));
    assert_eq!(stored(name, Append, "delete", Some("")).as_deref(), Some("delete"));
    assert_eq!(stored(name, Subtract, "compact", Some("delete")).as_deref(), Some("delete"));
    let error = alter(Scope::Topic, "retention.ms", Append, Some("1"), None).unwrap_err();
    assert_eq!(error.to_string(), "Can't APPEND to key retention.ms because its type is not LIST");
}

#[test]
fn unknown_configs_can_be_deleted() {
    let delete = |name, current| alter(Scope::Topic, name, AlterOp::Delete, None, current);
    assert_eq!(delete("retention.ms", Some("1")), Ok(None));
    assert_eq!(delete("message.format.version", None), Ok(None), "as MirrorMaker does");
}

#[test]
fn only_dynamic_broker_configs_change_at_run_time() {
    let message = |name, all| check_dynamic(name, all).unwrap_err().to_string();
    assert!(message("log.dirs", false).contains("Cannot update log.dirs dynamically"));
    assert!(message("log.retention.hours", true).contains("dynamically"));
    assert!(message("listeners", false).contains("dynamically"));
    assert!(message("cordoned.log.dirs", true).contains("set it for each broker"));
    assert_eq!(check_dynamic("cordoned.log.dirs", false), Ok(()));
    assert_eq!(check_dynamic("log.retention.ms", true), Ok(()));
    assert_eq!(check_dynamic("listener.name.internal.ssl.keystore.location", false), Ok(()));
    assert!(message("listener.name.internal.ssl.keystore.loc", false).contains("Unknown"));
    assert_eq!(check_dynamic("listener.name.internal.max.connections", true), Ok(()));
    assert!(message("listener.name.internal.log.retention.ms", true).contains("one listener"));
}

#[test]
fn finer_units_take_precedence_across_layers() {
    let mut broker = Broker::default();
    assert_eq!(broker.topic(&[]).retention_ms, 604_800_000);
    broker.file = map(&[("log.retention.hours", "24")]);
    assert_eq!(broker.topic(&[]).retention_ms, 86_400_000);
    broker.file = map(&[("log.retention.hours", "24"), ("log.retention.minutes", "-1")]);
    assert_eq!(broker.topic(&[]).retention_ms, -1);
    broker.default_broker = map(&[("log.retention.ms", "5000")]);
    assert_eq!(broker.topic(&[]).retention_ms, 5000);
    broker.broker = map(&[("log.retention.ms", "6000")]);
    assert_eq!(broker.topic(&[]).retention_ms, 6000);
    assert_eq!(broker.topic(&[("retention.ms", "7000")]).retention_ms, 7000);
}

#[test]
fn resolves_typed_topic_config() {
    let mut broker = Broker::default();
    let defaults = broker.topic(&[]);
    assert_eq!(defaults.cleanup_policy, CleanupPolicy { delete: true, compact: false });
    assert_eq!(defaults.compression, None);
    assert_eq!(defaults.max_message_bytes, 1_048_588);
    assert_eq!(defaults.flush_ms, i64::MAX);
    assert_eq!(defaults.timestamp_after_max_ms, 3_600_000);
    broker.file = map(&[
        ("compression.type", "zstd"),
        ("compression.zstd.level", "7"),
        ("log.cleanup.policy", ""),
        ("message.max.bytes", " 1000 "),
    ]);
    let compacted = broker.topic(&[
        ("cleanup.policy", "compact,delete"),
        ("delete.retention.ms", "7"),
        ("min.cleanable.dirty.ratio", "0.01"),
        ("min.compaction.lag.ms", "8"),
        ("max.compaction.lag.ms", "9"),
    ]);
    assert_eq!(compacted.cleanup_policy, CleanupPolicy { delete: true, compact: true });
    assert_eq!((compacted.delete_retention_ms, compacted.min_cleanable_ratio), (7, 0.01));
    assert_eq!((compacted.min_compaction_lag_ms, compacted.max_compaction_lag_ms), (8, 9));
    let config = broker.topic(&[("message.timestamp.type", "LogAppendTime")]);
    assert_eq!(config.compression, Some(Compression::Zstd(7)));
    assert_eq!(config.cleanup_policy, CleanupPolicy { delete: false, compact: false });
    assert_eq!(config.max_message_bytes, 1000);
    assert_eq!(config.timestamp_type, TimestampType::LogAppendTime);
    assert_eq!(broker.topic(&[("internal.segment.bytes", "100")]).segment_bytes, 100);
}

#[test]
fn rejects_min_compaction_lag_above_max() {
    let broker = Broker::default();
    let lags = map(&[("min.compaction.lag.ms", "10"), ("max.compaction.lag.ms", "5")]);
    let error = check_topic(&lags, broker.layers()).unwrap_err();
    assert!(error.to_string().contains("min.compaction.lag.ms (10)"), "{error}");
    assert_eq!(check_topic(&map(&[]), broker.layers()), Ok(()));
}

#[test]
fn validates_group_configs_against_broker_bounds() {
    let file = map(&[("group.consumer.max.session.timeout.ms", "50000")]);
    let broker = Broker { file, ..Broker::default() };
    let check = |name: &str, value: &str| check_group(&map(&[(name, value)]), broker.layers());
    assert_eq!(check("consumer.session.timeout.ms", "50000"), Ok(()));
    let error = check("consumer.session.timeout.ms", "50001").unwrap_err().to_string();
    assert!(error.contains("50000 (group.consumer.max.session.timeout.ms)"), "{error}");
    assert!(check("consumer.heartbeat.interval.ms", "1").is_err());
    assert_eq!(check("share.delivery.count.limit", "10"), Ok(()));
    assert!(check("share.delivery.count.limit", "11").is_err());
    assert!(check("streams.heartbeat.interval.ms", "1").is_err());
    assert_eq!(check("streams.task.offset.interval.ms", "15000"), Ok(()));
    assert!(check("streams.task.offset.interval.ms", "14999").is_err());
    assert_eq!(check("streams.rack.aware.assignment.tags", "zone,rack"), Ok(()));
    assert!(check("streams.rack.aware.assignment.tags", "zone, zone").is_err());
    assert_eq!(check("streams.num.standby.replicas", "2"), Ok(()));
    let error = check("streams.num.standby.replicas", "3").unwrap_err().to_string();
    assert!(error.contains("at most 2 (group.streams.max.standby.replicas)"), "{error}");
    assert_eq!(check_group(&map(&[]), broker.layers()), Ok(()));
}

#[test]
fn describes_topic_config_with_synonyms() {
    let mut broker = Broker::default();
    let default = broker.described(&[], "max.message.bytes");
    assert_eq!(default.source, ConfigSource::Default);
    assert_eq!(default.value.as_deref(), Some("1048588"));
    broker.file = map(&[("message.max.bytes", "1")]);
    broker.default_broker = map(&[("message.max.bytes", "2")]);
    broker.broker = map(&[("message.max.bytes", "3")]);
    let described = broker.described(&[("max.message.bytes", "4")], "max.message.bytes");
    assert_eq!(described.value.as_deref(), Some("4"));
    assert_eq!(described.source, ConfigSource::Topic);
    let synonyms: Vec<_> = described
        .synonyms
        .iter()
        .map(|s| (s.source, s.name.as_str(), s.value.as_deref().unwrap_or_default()))
        .collect();
    assert_eq!(
        synonyms,
        [
            (ConfigSource::Topic, "max.message.bytes", "4"),
            (ConfigSource::DynamicBroker, "message.max.bytes", "3"),
            (ConfigSource::DynamicDefaultBroker, "message.max.bytes", "2"),
            (ConfigSource::StaticBroker, "message.max.bytes", "1"),
            (ConfigSource::Default, "message.max.bytes", "1048588"),
        ]
    );
    let inherited = broker.described(&[], "max.message.bytes");
    assert_eq!(inherited.source, ConfigSource::DynamicBroker);
    assert_eq!(inherited.value.as_deref(), Some("3"));
}

#[test]
fn describes_negative_defaults_unchanged() {
    let broker = Broker::default();
    for (name, value) in [("local.retention.ms", "-2"), ("compression.gzip.level", "-1")] {
        assert_eq!(broker.described(&[], name).value.as_deref(), Some(value), "{name}");
    }
}

#[test]
fn omits_hours_synonym_unless_ms_is_set() {
    // Apache Kafka omits synonyms that precede the one in the topic config's unit.
    let mut broker = Broker { file: map(&[("log.retention.hours", "1")]), ..Broker::default() };
    let described = broker.described(&[], "retention.ms");
    assert_eq!(described.value.as_deref(), Some("3600000"));
    assert_eq!((described.source, described.synonyms.len()), (ConfigSource::Default, 0));
    broker.default_broker = map(&[("log.retention.ms", "5")]);
    let described = broker.described(&[], "retention.ms");
    assert_eq!(described.source, ConfigSource::DynamicDefaultBroker);
    let names: Vec<_> = described.synonyms.iter().map(|s| s.name.as_str()).collect();
    assert_eq!(names, ["log.retention.ms", "log.retention.hours", "log.retention.hours"]);
}

#[test]
fn hides_sensitive_and_unknown_values() {
    let file = map(&[("ssl.keystore.password", "hunter2"), ("node.id", "1")]);
    let default_broker = map(&[("some.plugin.secret", "hunter2")]);
    let broker = Broker { default_broker, file, ..Broker::default() };
    let described = describe_broker(broker.layers());
    assert!(!format!("{described:?}").contains("hunter2"));
    let find =
        |name: &str| described.iter().find(|d| d.name == name).expect("config should be listed");
    assert_eq!(find("ssl.keystore.password").source, ConfigSource::StaticBroker);
    assert_eq!(find("node.id").value.as_deref(), Some("1"));
    assert!(find("node.id").read_only);
    assert!(!find("log.retention.ms").read_only);
    assert_eq!(find("log.retention.ms").value, None);
    assert!(described.iter().all(|d| d.name != "unstable.api.versions.enable"));
    let all = describe_default_broker(broker.layers());
    assert_eq!(all.len(), 1);
    assert_eq!(all[0].source, ConfigSource::DynamicDefaultBroker);
}

#[test]
fn group_config_falls_back_to_broker_config() {
    let file = map(&[("group.consumer.session.timeout.ms", "50000")]);
    let broker = Broker { file, ..Broker::default() };
    let described =
        describe_group(&map(&[("consumer.heartbeat.interval.ms", "6000")]), broker.layers());
    let find =
        |name: &str| described.iter().find(|d| d.name == name).expect("config should be listed");
    assert_eq!(described.len(), 21);
    assert_eq!(find("consumer.session.timeout.ms").value.as_deref(), Some("50000"));
    assert_eq!(find("consumer.session.timeout.ms").source, ConfigSource::StaticBroker);
    assert_eq!(find("consumer.heartbeat.interval.ms").source, ConfigSource::Group);
    let reset = find("share.auto.offset.reset");
    assert_eq!(reset.value.as_deref(), Some("latest"));
    let synonyms: Vec<_> = reset.synonyms.iter().map(|it| (it.name.as_str(), it.source)).collect();
    assert_eq!(synonyms, [("share.auto.offset.reset", ConfigSource::Default)]);
}

#[test]
fn describes_client_metrics_subscription() {
    let described = describe_client_metrics(&map(&[("metrics", "*")]));
    let shown: Vec<_> =
        described.iter().map(|it| (it.name.as_str(), it.value.as_deref(), it.source)).collect();
    let expected = [
        ("interval.ms", Some("300000"), ConfigSource::Default),
        ("match", Some(""), ConfigSource::Default),
        ("metrics", Some("*"), ConfigSource::ClientMetrics),
    ];
    assert_eq!(shown, expected);
}

#[test]
fn offset_resets_take_iso_8601_durations() {
    let accepts = |text: &str| Validator::OffsetReset.accepts(&Value::Text(text.to_owned()));
    for text in ["latest", "earliest", "by_duration:PT1H", "by_duration:P1DT2H3M4.5S"] {
        assert!(accepts(text), "{text}");
    }
    for text in ["none", "by_duration:", "by_duration:P", "by_duration:PT", "by_duration:-PT1H"] {
        assert!(!accepts(text), "{text}");
    }
}

#[test]
fn recognizes_values_that_equal_topic_defaults() {
    let file = map(&[("min.insync.replicas", "2"), ("log.retention.hours", "1")]);
    for (name, value, expected) in [
        ("message.timestamp.type", "CreateTime", true),
        ("min.insync.replicas", " 2", true),
        ("min.insync.replicas", "1", false),
        ("retention.ms", "3600000", true),
        ("retention.ms", "604800000", false),
        ("unknown", "1", false),
    ] {
        let found = Layers::of_file(&file).is_topic_default(name, value);
        assert_eq!(found, expected, "{name}={value}");
    }
}
