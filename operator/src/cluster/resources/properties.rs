//! The `server.properties` shared by a pool's nodes. Per-node values are command-line arguments.
//!
//! The file is part of the pod, so a restarted container never picks up configs from a rolling
//! update that has not reached it. Controller addresses are left out, because a node needs them
//! only at startup.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{DATA_MOUNT, bucket, http_apis, listeners, security};
use crate::cluster::spec::{Pool, tls_configs};
use crate::cluster::target::{Target, defaults};

/// Renders the file deterministically.
pub(super) fn text(target: &Target, pool: &Pool) -> String {
    let mut text = String::new();
    for (name, value) in properties(target, pool) {
        let _ = writeln!(text, "{name}={}", escaped(&value));
    }
    text
}

/// Returns the configs by name.
pub(super) fn properties(target: &Target, pool: &Pool) -> BTreeMap<String, String> {
    let mut properties = defaults::for_file(target, pool);
    properties.retain(|name, _| !tls_configs::PER_LISTENER.contains(&name.as_str()));
    properties.extend(managed(target, pool).map(|(name, value)| (name.to_owned(), value)));
    if target.layout.log_dir("").is_none() {
        properties.insert("log.dirs".to_owned(), format!("{DATA_MOUNT}/data"));
    }
    if pool.controller {
        properties.insert("controller.quorum.auto.join.enable".to_owned(), true.to_string());
    }
    if let Some(rack) = pool.rack.as_ref().filter(|_| pool.broker) {
        properties.insert("broker.rack".to_owned(), rack.clone());
    }
    if pool.broker {
        let name = "inter.broker.listener.name".to_owned();
        properties.insert(name, target.layout.internal_listeners()[1].to_owned());
    }
    properties.extend(security::properties(target, pool));
    properties.extend(http_apis::properties(target, pool));
    properties.extend(bucket::properties(target, pool));
    properties
}

fn managed(target: &Target, pool: &Pool) -> [(&'static str, String); 4] {
    let roles: Vec<&str> = [("broker", pool.broker), ("controller", pool.controller)]
        .into_iter()
        .filter_map(|(role, has)| has.then_some(role))
        .collect();
    [
        ("process.roles", roles.join(",")),
        ("controller.listener.names", target.layout.internal_listeners()[0].to_owned()),
        (
            "listener.security.protocol.map",
            security::protocols(target, pool.has_client_listeners()),
        ),
        ("listeners", listeners::sockets(target, pool)),
    ]
}

/// Escapes a value for the Java properties format. Brokers read UTF-8, and any other escaping would
/// change the pods of existing clusters.
fn escaped(value: &str) -> String {
    let escaped = value.replace('\\', "\\\\").replace('\n', "\\n").replace('\r', "\\r");
    match escaped.strip_prefix(' ') {
        Some(rest) => format!("\\ {rest}"),
        None => escaped,
    }
}
