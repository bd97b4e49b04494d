use std::path::Path;
use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_net::ListenerRole;

use super::*;

const MINIMAL: &str = "\
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
log.dirs=/tmp/a
";

fn settings(extra: &str) -> Result<Settings, SettingsError> {
    Settings::parse(&format!("{MINIMAL}{extra}"), Path::new("server.properties"))
}

fn config(extra: &str) -> Result<BrokerConfig, SettingsError> {
    BrokerConfig::new(settings(extra)?)
}

fn config_error(extra: &str) -> String {
    config(extra).expect_err(extra).to_string()
}

#[test]
fn rejects_restore_hold_that_would_admit_clients() {
    let restore = "barnabas.bucket.url=file:///new\nbarnabas.restore.url=file:///old\n";
    config(restore).unwrap();
    let held = format!("{restore}barnabas.restore.hold.listeners=true\n");
    assert!(config_error(&held).contains("set authorizer.class.name"));
    let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    config(&format!("{held}authorizer.class.name={class}\n")).unwrap();
}

#[test]
fn accepts_minimal_config() {
    let config = config("").expect("config should be valid");
    assert_eq!(config.node_id, 1);
    assert_eq!(config.metadata_log_dir, Path::new("/tmp/a"));
    let listeners: Vec<_> = config
        .listeners
        .iter()
        .map(|l| (l.name.as_str(), l.host.as_str(), l.port, l.role))
        .collect();
    assert_eq!(
        listeners,
        [
            ("PLAINTEXT", "", 9092, ListenerRole::Broker),
            ("CONTROLLER", "localhost", 9093, ListenerRole::Controller),
        ]
    );
    let advertised: Vec<_> = config.advertised.iter().map(|l| (l.name.as_str(), l.port)).collect();
    assert_eq!(advertised, [("PLAINTEXT", 9092)]);
    assert_eq!(config.quorum.voters, [Voter { id: 1, host: "localhost".to_owned(), port: 9093 }]);
    assert_eq!(config.limits.max_frame_bytes, 100 << 20);
    assert_eq!(config.http, None);
}

#[test]
fn supports_unlimited_idle_timeout() {
    let idle = |ms: i64| {
        let line = format!("connections.max.idle.ms={ms}\n");
        config(&line).expect("config should be valid").limits.max_idle
    };
    assert_eq!(idle(5_000), Duration::from_secs(5));
    let years = Duration::from_secs(50 * 365 * 24 * 3600);
    for never in [-1, i64::MAX] {
        let now = std::time::Instant::now();
        assert!(now.checked_add(idle(never)).is_some_and(|end| end > now + years));
    }
}

#[test]
fn accepts_kafka_sample_config() {
    let shipped = "\
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
";
    let settings = settings(shipped).expect("config should be valid");
    let inert: Vec<_> = settings.inert().map(|(name, _)| name).collect();
    assert!(inert.is_empty(), "inert settings must have their defaults: {inert:?}");
    BrokerConfig::new(settings).expect("config should be valid");
}

#[test]
fn errors_include_location_and_fix() {
    let cases = [
        (
            "log.dris=/x",
            "server.properties:7: Unknown broker config name: log.dris. Did you mean log.dirs?",
        ),
        (
            "\n# c\nnum.partitions=many",
            "server.properties:9: Invalid value many for configuration num.partitions",
        ),
        ("num.partitions=0", "must be at least 1"),
        ("a=\\u12", "server.properties: line 7"),
        ("retention.ms=1", "Did you mean log.retention.ms?"),
        ("process.roles=broker", "is a controller listener, but this node is not a controller"),
        ("process.roles=controller", "a controller serves no clients"),
        ("process.roles=brokers", "at least one of broker, controller"),
        ("controller.listener.names=", "must name the listener"),
        ("listeners=PLAINTEXT://:9092", "add CONTROLLER://:9093"),
        ("listeners=CONTROLLER://:9093", "a broker needs a client listener"),
        ("listeners=PLAINTEXT://:9092,CONTROLLER://:9092", "is given twice"),
        ("listeners=PLAINTEXT:9092", "expected NAME://host:port"),
        ("listeners=PLAINTEXT://:99999,CONTROLLER://:1", "99999 is not a port"),
        ("listeners=CLIENTS://:1,CONTROLLER://:2", "has no protocol for CLIENTS"),
        ("listener.security.protocol.map=PLAINTEXT:PLAINTEXT", "has no protocol for CONTROLLER"),
        ("listener.security.protocol.map=PLAINTEXT:TLS", "TLS is not a security protocol"),
        ("advertised.listeners=PLAINTEXT://0.0.0.0:9092", "is not routable"),
        ("advertised.listeners=OTHER://a:1", "OTHER is not among the listeners"),
        (
            "controller.quorum.voters=2@a:1,3@b:1",
            "must include node 1, because process.roles includes controller",
        ),
        ("controller.quorum.voters=a:1", "expected id@host:port"),
        ("controller.quorum.voters=", "set it to 1@localhost:9093"),
        ("broker.id=2", "remove broker.id"),
        ("log.dirs=/a,/a/", "/a/ is given twice"),
        ("listener.name.plaintext.log.retention.ms=1", "cannot be set for one listener"),
        ("listener.name.plaintext.ssl.client.auth=need", "one of required, requested, none"),
        ("listeners=SSL://:1,CONTROLLER://:2", "add CONTROLLER:SSL, or"),
        ("barnabas.migration.protocol.map=CLIENTS:SSL", "CLIENTS is not among the listeners"),
        (
            "barnabas.migration.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "exactly one of SASL_PLAINTEXT and PLAINTEXT must use TLS",
        ),
        ("security.inter.broker.protocol=SSL", "no advertised listener is named SSL"),
        ("listener.name.PLAINTEXT.max.connections=1", "in lower case, as plaintext"),
        ("inter.broker.listener.name=CONTROLLER", "is not among the advertised"),
        ("barnabas.http.listener=8080", "expected an IP address and a port"),
    ];
    for (extra, expected) in cases {
        let message = config_error(extra);
        assert!(message.contains(expected), "{extra}: {message}");
    }
}

#[test]
fn reports_whitespace_after_line_continuation() {
    let error = config_error("log.dirs=/a,\\ \n  /b\n");
    assert!(error.contains("has blanks after its final backslash"), "{error}");
}

#[test]
fn ignores_duplicate_list_items() {
    let extra = "process.roles=broker,controller,broker\nlog.dirs=/a,/b,/a\n\
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093,PLAINTEXT://:9092\n\
        log.cleanup.policy=delete,delete";
    let config = config(extra).expect("config should be valid");
    assert_eq!(config.log_dirs, [Path::new("/a"), Path::new("/b")]);
    assert_eq!(config.listeners.len(), 2);
    let repeated: Vec<_> = config.settings().repeated().map(|(name, _)| name).collect();
    assert_eq!(repeated, ["listeners", "log.cleanup.policy", "log.dirs", "process.roles"]);
}

#[test]
fn empty_setting_is_unset() {
    let extra = "sasl.enabled.mechanisms=\nearly.start.listeners=\nmetadata.log.dir=\n\
        replica.selector.class=\nbroker.rack=\ninter.broker.listener.name=\n\
        advertised.listeners=\nbarnabas.http.listener=\nauthorizer.class.name=";
    let config = config(extra).expect("config should be valid");
    assert_eq!(config.metadata_log_dir, Path::new("/tmp/a"));
    assert_eq!((config.rack, config.http), (None, None));
    assert_eq!(config.inter_broker_listener_name, "PLAINTEXT");
}

#[test]
fn describes_node_id_and_broker_id() {
    use barnabas_metadata::config::{ConfigSource, describe_broker};

    for id in ["node.id", "broker.id"] {
        let text = MINIMAL.replace("node.id", id);
        let settings = Settings::parse(&text, Path::new("f")).expect("input should parse");
        let config = BrokerConfig::new(settings).expect("config should be valid");
        let described = describe_broker(LiveConfig::new(config.file()).layers());
        for name in ["node.id", "broker.id"] {
            let found = described
                .iter()
                .find(|config| config.name == name)
                .expect("config should be described");
            let shown = (found.value.as_deref(), found.source);
            assert_eq!(shown, (Some("1"), ConfigSource::StaticBroker), "{name} of {id}");
        }
    }
}

#[test]
fn ignores_settings_of_older_releases_and_other_products() {
    let old = "zookeeper.connect=zk:2181\ninter.broker.protocol.version=3.9\n\
        log.message.format.version=3.0\ncontrolled.shutdown.max.retries=3\n\
        auto.include.jmx.reporter=true\ncluster.id=x\nconfluent.metrics.enable=false\n\
        password.encoder.secret=hunter2";
    let settings = settings(old).expect("config should be valid");
    assert_eq!(settings.inert().count(), 8, "all settings should be reported as inert");
    assert!(!format!("{settings:?}").contains("hunter2"));
    BrokerConfig::new(settings).expect("config should be valid");
}

#[test]
fn ignores_unknown_names_only_on_request() {
    let dir = tempfile::tempdir().expect("temporary directory should be created");
    let file = dir.path().join("server.properties");
    std::fs::write(&file, format!("{MINIMAL}log.dris=/x\n")).expect("file should be writable");
    assert!(Settings::read(&file, UnknownConfigPolicy::Reject).is_err());
    let mut settings =
        Settings::read(&file, UnknownConfigPolicy::Ignore).expect("config should be valid");
    settings.apply_override("num.partitons=3").expect("unknown override should be ignored");
    let inert: Vec<_> = settings.inert().map(|(name, _)| name).collect();
    assert_eq!(inert, ["log.dris", "num.partitons"]);
    assert!(settings.apply_override("num.partitions=x").is_err(), "invalid values still fail");
}

#[test]
fn accepts_single_role_nodes() {
    let voters = "controller.quorum.voters=7@c:9093,8@c:9093,9@c:9093\n";
    let broker = config(&format!("process.roles=broker\nlisteners=PLAINTEXT://:9092\n{voters}"));
    let broker = broker.expect("config should be valid");
    assert_eq!(broker.roles, Roles { broker: true, controller: false });
    assert_eq!((broker.quorum.voters.len(), broker.controller_endpoints.len()), (3, 0));
    let controller = config(
        "process.roles=controller\nlisteners=CONTROLLER://:9093\n\
         controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=c:9093\n\
         advertised.listeners=CONTROLLER://c:9093\n",
    );
    let controller = controller.expect("config should be valid");
    assert!(controller.advertised.is_empty());
    let endpoint = &controller.controller_endpoints[0];
    assert_eq!((endpoint.host.as_str(), endpoint.port), ("c", 9093));
    let error = config_error("process.roles=broker\nlisteners=PLAINTEXT://:9092\n");
    assert!(error.contains("process.roles does not include controller"), "{error}");
}

#[test]
fn request_memory_fits_the_largest_request() {
    let bytes = |extra| config(extra).expect("config should be valid").limits.max_queued_bytes;
    assert_eq!(bytes(""), Some(100 << 20));
    assert_eq!(bytes("socket.request.max.bytes=200000000"), Some(200_000_000));
    assert_eq!(bytes("queued.max.request.bytes=300000000"), Some(300_000_000));
    assert_eq!(bytes("queued.max.request.bytes=5"), Some(100 << 20));
    assert_eq!(bytes("queued.max.request.bytes=-1"), None);
    let scales = |extra| config(extra).unwrap().limits.scales_queued_bytes;
    assert!(scales("") && !scales("queued.max.request.bytes=104857600"));
}

#[test]
fn dedicated_inter_broker_listener_is_internal() {
    let internal = |extra| -> Vec<bool> {
        config(extra)
            .expect("config should be valid")
            .listeners
            .iter()
            .map(|it| it.is_internal)
            .collect()
    };
    assert_eq!(internal(""), [false, true]);
    let three = "listeners=PLAINTEXT://:1,CLIENTS://:2,CONTROLLER://:9093\n\
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT";
    assert_eq!(internal(three), [true, false, true]);
}

#[test]
fn overrides_max_connections_per_listener() {
    let live = |extra| LiveConfig::new(config(extra).expect("config should be valid").file());
    let limits = live("listener.name.plaintext.max.connections=7").by_listener("max.connections");
    assert_eq!(limits.into_iter().collect::<Vec<_>>(), [("plaintext".to_owned(), 7)]);
    let inert =
        settings("listener.name.plaintext.num.network.threads=9").expect("config should be valid");
    assert_eq!(inert.inert().count(), 1, "reported as inert");
}

#[test]
fn rejects_inconsistent_group_configs() {
    let error = config_error("group.share.session.timeout.ms=30000\n");
    assert!(error.contains("group.share.min.session.timeout.ms (45000)"), "{error}");
    let error = config_error("group.consumer.session.timeout.ms=30000\n");
    assert!(error.contains("group.consumer.min.session.timeout.ms (45000)"), "{error}");
    let lower = "group.consumer.min.session.timeout.ms=4000\n";
    config(&format!("{lower}group.consumer.session.timeout.ms=30000\n"))
        .expect("config should be valid");
    let error = config_error(&format!("{lower}group.consumer.session.timeout.ms=5000\n"));
    assert!(error.contains("greater than group.consumer.heartbeat.interval.ms"), "{error}");
}

#[test]
fn reports_missing_required_configs() {
    let parse = |text| Settings::parse(text, Path::new("f")).expect("input should parse");
    let message = |text| BrokerConfig::new(parse(text)).expect_err(text).to_string();
    assert!(message("").contains("Missing required configuration process.roles"));
    assert!(message("process.roles=broker,controller").contains("node.id"));
    let old = MINIMAL.replace("node.id", "broker.id");
    assert_eq!(BrokerConfig::new(parse(&old)).map(|config| config.node_id).ok(), Some(1));
}

#[test]
fn overrides_take_precedence() {
    let mut settings = settings("num.partitions=3").expect("config should be valid");
    settings.apply_override("num.partitions=5").expect("config should be valid");
    assert_eq!(settings.integer("num.partitions").ok(), Some(5));
    let error = settings
        .apply_override("num.partitions")
        .expect_err("override without a value should be rejected");
    assert_eq!(error.to_string(), "--override num.partitions: expected name=value");
    let error =
        settings.apply_override("num.partitons=1").expect_err("unknown config should be rejected");
    assert!(error.to_string().starts_with("--override: Unknown broker config"), "{error}");
}

#[test]
fn resolves_topic_configs_by_precedence() {
    use barnabas_metadata::image::{Delta, Image, Provenance};
    use barnabas_metadata::record::{ConfigRecord, MetadataRecord};

    let config =
        config("log.retention.hours=1\nmessage.max.bytes=2000").expect("config should be valid");
    let file = LiveConfig::new(config.file());
    let set = |resource_type, resource_name: &str, name: &str, value: &str| {
        MetadataRecord::from(ConfigRecord {
            resource_type,
            resource_name: resource_name.to_owned(),
            name: name.to_owned(),
            value: Some(value.to_owned()),
        })
    };
    let mut delta = Delta::new(&Image::default());
    for record in [
        set(4, "", "message.max.bytes", "3000"),
        set(4, "2", "message.max.bytes", "9000"),
        set(2, "t", "retention.ms", "5"),
    ] {
        delta.replay(&record).expect("record should replay");
    }
    let image = delta.finish(Provenance::default()).0;
    let live = file.with_image(config.node_id, &image);
    let topic = live.topic_of(&image, "t");
    assert_eq!((topic.retention_ms, topic.max_message_bytes), (5, 3000));
    assert_eq!(live.topic_of(&image, "other").retention_ms, 3_600_000);
    assert_eq!(file.topic(None).max_message_bytes, 2000);
}

#[test]
fn validates_http_api_listeners() {
    assert!(config("").unwrap().http_apis.is_empty());
    let text =
        "schema.registry.listener=plaintext://:8081\nrest.proxy.listener=PLAINTEXT://[::1]:0";
    let apis = config(text).unwrap().http_apis;
    assert_eq!((apis[0].security.port, apis[0].port), (9092, 8081));
    assert!(apis.iter().all(|it| it.allowed_hosts.is_empty()));
    let named = config("rest.proxy.listener=PLAINTEXT://Rest.test:0\nhttp.api.allowed.hosts=*.A");
    assert_eq!(named.unwrap().http_apis[0].allowed_hosts, ["*.a", "rest.test"]);
    for (line, expected) in [
        ("rest.proxy.listener=8082", "expected NAME://host:port"),
        ("rest.proxy.listener=https://:8082", "should apply (PLAINTEXT)"),
        ("rest.proxy.listener=CONTROLLER://:8082", "not a broker listener"),
        ("rest.proxy.listener=PLAINTEXT://:8081", "another listener uses port 8081"),
        ("rest.proxy.listener=PLAINTEXT://:9092", "another listener uses port 9092"),
        ("http.api.allowed.hosts=a.example:8081", "without a port"),
    ] {
        let error = config_error(&format!("{text}\n{line}"));
        assert!(error.contains(expected), "{error}");
    }
}

const CONSOLE: &str = "\
listeners=PLAINTEXT://:9092,CONTROLLER://localhost:9093,SSL://:1,SASL_PLAINTEXT://:2,SASL_SSL://:3
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,\
SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=file:///keys.json
sasl.oauthbearer.expected.issuer=https://sso.example/realm
console.listener=SASL_SSL://:8083
console.session.key.file=/key
console.url=https://Kafka.example:443/
console.oidc.client.id=console
";

#[test]
fn console_takes_oidc_defaults_from_its_listener() {
    assert!(config("").unwrap().console.is_none());
    let oidc = config(CONSOLE).unwrap().console.unwrap().oidc.unwrap();
    assert_eq!(oidc.listener, "SASL_SSL");
    assert_eq!(oidc.redirect_url, "https://kafka.example/auth/callback");
    assert!(oidc.flow.issuer.to_string().ends_with("/realm"));
}

#[test]
fn rejects_insecure_or_incomplete_console() {
    for (line, expected) in [
        ("console.listener=PLAINTEXT://:8083", "name a SASL_SSL listener"),
        ("console.listener=SSL://:8083", "name a SASL_SSL listener"),
        ("console.listener=SASL_PLAINTEXT://:8083", "name a SASL_SSL listener"),
        ("console.oidc.client.id=\nsasl.enabled.mechanisms=OAUTHBEARER", "has no passwords"),
        ("console.oidc.client.id=\nconsole.oauth.listener=SASL_SSL", "client id"),
        ("console.oauth.listener=ssl", "SSL accepts no tokens"),
        ("console.oidc.issuer=http://sso.example", "https:// issuer"),
        ("console.oidc.authorization.parameters=audience", "expected NAME=VALUE"),
        ("console.oidc.authorization.parameters=a=b,redirect_uri=c", "redirect_uri is reserved"),
        ("console.session.key.file=", "needs a key"),
        ("console.url=", "OIDC needs the address"),
        ("console.url=http://kafka.example", "expected https://"),
        ("console.url=https://kafka.example/ui", "without a path"),
        ("console.kubernetes.cluster=main", "NAMESPACE/NAME"),
    ] {
        let error = config_error(&format!("{CONSOLE}{line}"));
        assert!(error.contains(expected), "{line}: {error}");
    }
}

#[test]
fn wildcard_voter_advertises_its_configured_address() {
    for (bound, voters, advertised, expected) in [
        ("", "2@b:2,1@a:1", "", ("a", 1)),
        ("0.0.0.0", "1@a:1", "", ("a", 1)),
        ("", "1@localhost:1,2@127.0.0.1:2", "", ("localhost", 1)),
        ("", "1@a:1", ",CONTROLLER://given:7", ("given", 7)),
        ("bound", "1@a:1", "", ("bound", 9093)),
        ("", "1@localhost:1", "", ("", 9093)),
        ("", "1@localhost:1,2@b:2", "", ("", 9093)),
        ("", "1@0.0.0.0:1,2@b:2", "", ("", 9093)),
    ] {
        let extra = format!(
            "listeners=PLAINTEXT://:9092,CONTROLLER://{bound}:9093\n\
             advertised.listeners=PLAINTEXT://a:9092{advertised}\n\
             controller.quorum.voters={voters}"
        );
        let endpoint = config(&extra).unwrap().controller_endpoints.remove(0);
        assert_eq!((endpoint.host.as_str(), endpoint.port), expected, "{extra}");
    }
}

#[test]
fn protocol_map_may_end_with_commas() {
    let map = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT";
    for end in [",", " , ,"] {
        config(&format!("{map}{end}")).unwrap();
    }
    assert!(config(&map.replace(',', ",,")).is_err());
}

#[test]
fn controller_needs_only_a_metadata_dir() {
    let text = "process.roles=controller\nlisteners=CONTROLLER://localhost:9093\nlog.dirs=\n\
                metadata.log.dir=/metadata";
    assert_eq!(config(text).unwrap().log_dirs, [Path::new("/metadata")]);
}
