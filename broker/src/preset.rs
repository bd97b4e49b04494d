//! The configuration of `dev`.

use std::net::SocketAddr;
use std::path::Path;

use barnabas_metadata_log::METADATA_DIR;
use barnabas_security::SecurityProtocol;
use barnabas_server::config::{BrokerConfig, Listener, Origin, Settings, SettingsError};

use crate::cli::{DevApiArguments, DevArguments};
use crate::environment;

/// One broker and controller on this machine.
pub(crate) fn dev(arguments: &DevArguments) -> Result<BrokerConfig, SettingsError> {
    let mut settings = Settings::default();
    let (listen, port) = (arguments.listen, arguments.port);
    let address = SocketAddr::new(listen, port);
    let listeners = format!("PLAINTEXT://{address},CONTROLLER://127.0.0.1:0");
    let preset = [
        ("process.roles", "broker,controller"),
        ("node.id", "1"),
        ("listeners", &listeners),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.voters", "1@127.0.0.1:0"),
        ("log.dirs", &path(&arguments.dir)),
        ("offsets.topic.replication.factor", "1"),
        // Do not wait for more members during development.
        ("group.initial.rebalance.delay.ms", "0"),
    ];
    for (name, value) in preset {
        settings.set(name, value, Origin::Preset)?;
    }
    if listen.is_unspecified() {
        let advertised = format!("PLAINTEXT://localhost:{port}");
        settings.set("advertised.listeners", &advertised, Origin::Preset)?;
    }
    if let Some(http) = arguments.http {
        settings.set("barnabas.http.listener", &http.to_string(), Origin::Preset)?;
    }
    let DevApiArguments { registry, registry_port, rest_port } = arguments.apis;
    if registry {
        let url = |port| format!("PLAINTEXT://{}", SocketAddr::new(listen, port));
        settings.set("schema.registry.listener", &url(registry_port), Origin::Preset)?;
        settings.set("rest.proxy.listener", &url(rest_port), Origin::Preset)?;
        // Prevents DNS rebinding also in a container, where the address is not loopback.
        let hosts = "host.docker.internal,host.containers.internal";
        settings.set("http.api.allowed.hosts", hosts, Origin::Preset)?;
    }
    for text in &arguments.overrides {
        settings.apply_override(text)?;
    }
    settings.apply_java_options(&environment::java_options(&environment::variables()))?;
    add_bucket(&mut settings)?;
    BrokerConfig::new(settings)
}

/// Enables tiered storage, by default in `bucket` in the metadata log's directory. An empty URL
/// disables it.
///
/// Apache Kafka does not start if a log directory has a subdirectory that is not a partition, but
/// ignores subdirectories of the metadata log. It exempts `remote-log-index-cache` too, but parses
/// that directory's entries when tiered storage is enabled.
fn add_bucket(settings: &mut Settings) -> Result<(), SettingsError> {
    let (url, enable) = ("barnabas.bucket.url", "remote.log.storage.system.enable");
    let log_dirs = settings.list("log.dirs")?;
    if !settings.values().contains_key(url)
        && let Some(dir) =
            settings.text("metadata.log.dir")?.or(log_dirs.first().map(String::as_str))
        && let Ok(dir) = std::path::absolute(dir)
    {
        let bucket = dir.join(METADATA_DIR).join("bucket");
        settings.set(url, &format!("file://{}", path(&bucket)), Origin::Preset)?;
    }
    let has_bucket = settings.text(url)?.is_some_and(|it| !it.trim().is_empty());
    if has_bucket && !settings.values().contains_key(enable) {
        settings.set(enable, "true", Origin::Preset)?;
    }
    Ok(())
}

/// Whether the broker has no authentication, TLS or ACLs. The developer page requires this, because
/// it shows all records without authentication.
pub(crate) fn is_open(config: &BrokerConfig) -> bool {
    let mut protocols = config.listeners.iter().flat_map(Listener::protocols);
    config.access.is_none() && protocols.all(|protocol| protocol == SecurityProtocol::Plaintext)
}

fn path(dir: &Path) -> String {
    dir.display().to_string()
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn with(overrides: &[&str]) -> BrokerConfig {
        let arguments = DevArguments {
            dir: "data".into(),
            listen: Ipv4Addr::LOCALHOST.into(),
            port: 9092,
            http: None,
            page_port: None,
            page_actions: Vec::new(),
            apis: DevApiArguments::default(),
            overrides: overrides.iter().map(|text| (*text).to_owned()).collect(),
        };
        dev(&arguments).expect("config should be valid")
    }

    #[test]
    fn advertises_localhost_only_for_wildcard_address() {
        for (listen, expected) in [("0.0.0.0", "localhost"), ("::1", "::1")] {
            let listen = listen.parse().expect("address should be valid");
            let (dir, overrides) = ("data".into(), Vec::new());
            let arguments = DevArguments {
                dir,
                listen,
                port: 9092,
                http: None,
                page_port: None,
                page_actions: Vec::new(),
                apis: DevApiArguments::default(),
                overrides,
            };
            let config = dev(&arguments);
            let advertised = config.expect("config should be valid").advertised;
            assert_eq!((advertised[0].host.as_str(), advertised[0].port), (expected, 9092));
        }
    }

    #[test]
    fn applies_overrides_to_preset() {
        let arguments = DevArguments {
            dir: "data".into(),
            listen: Ipv4Addr::LOCALHOST.into(),
            port: 9999,
            http: Some(([127, 0, 0, 1], 8080).into()),
            page_port: None,
            page_actions: Vec::new(),
            apis: DevApiArguments::default(),
            overrides: vec!["num.partitions=3".to_owned()],
        };
        let config = dev(&arguments).expect("config should be valid");
        assert_eq!(config.listeners.first().map(|listener| listener.port), Some(9999));
        assert_eq!(config.log_dirs, [Path::new("data")]);
        assert_eq!(config.settings().integer("num.partitions").ok(), Some(3));
        assert!(config.http.is_some());
    }

    #[test]
    fn keeps_bucket_in_metadata_log_unless_disabled() {
        let bucket = |overrides: &[&str]| with(overrides).bucket;
        let default = bucket(&[]).expect("dev should have a bucket");
        assert!(default.tiering);
        assert!(default.store.url.prefix.ends_with("data/__cluster_metadata-0/bucket"));
        let moved = bucket(&["metadata.log.dir=/meta"]).expect("dev should have a bucket");
        assert_eq!(moved.store.url.prefix, "meta/__cluster_metadata-0/bucket");
        assert_eq!(bucket(&["barnabas.bucket.url="]), None);
    }

    #[test]
    fn secured_broker_is_not_open() {
        assert!(is_open(&with(&[])));
        let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let authorizer = format!("authorizer.class.name={class}");
        assert!(!is_open(&with(&[&authorizer, "super.users=User:ANONYMOUS"])));
        assert!(!is_open(&with(&[
            "listeners=PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            "listener.security.protocol.map=\
             PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=PLAINTEXT",
            "sasl.enabled.mechanisms=SCRAM-SHA-256",
        ])));
    }
}
