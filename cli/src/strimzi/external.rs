//! Converts the addresses, labels and annotations of external listeners. No I/O.
//!
//! Strimzi sets them per cluster, pool, listener or broker. A Barnabas listener has one value for
//! all brokers, so a setting is converted only if it differs by no more than the broker ID.

use std::collections::BTreeSet;

use barnabas_crds::cluster::NODE_ID_PLACEHOLDER;
use serde_json::{Value, json};

use super::object::{Object, put};
use super::{metadata, per_broker};

/// Label and annotation prefixes reserved for the operator.
const RESERVED: [&str; 2] = ["app.kubernetes.io/", "kafka.barnabas.dev/"];
/// The metadata fields, each with the name of its template in a listener's configuration.
const PARTS: [(&str, &str); 2] =
    [("annotations", "perBrokerAnnotationsTemplate"), ("labels", "perBrokerLabelsTemplate")];
const DIFFERS: &str = "left out: the values differ between brokers by more than the broker ID";

/// Converts the external listeners of one cluster.
pub(super) struct External<'a> {
    /// The KafkaNodePools that have brokers.
    pools: Vec<&'a mut Object>,
    brokers: u64,
    /// The replacement for Strimzi's `{nodePodName}`.
    pod_name: String,
    /// The templates that were converted. Several listeners can share one.
    used: BTreeSet<String>,
}

impl<'a> External<'a> {
    pub(super) fn new(kafka: &Object, pools: &'a mut [Object]) -> Self {
        let replicas = |pool: &Object| pool.peek("/spec/replicas").as_u64().unwrap_or_default();
        let pools = pools.iter_mut().filter(|it| replicas(it) > 0);
        let pools: Vec<_> =
            pools.filter(|it| *it.peek("/spec/roles") != json!(["controller"])).collect();
        let pooled = pools.iter().map(|pool| replicas(pool)).reduce(u64::saturating_add);
        let brokers = pooled.or(kafka.peek("/spec/kafka/replicas").as_u64()).unwrap_or_default();
        let pool = if let [only] = pools.as_slice() { only.name.as_str() } else { "kafka" };
        let pod_name = format!("{}-{pool}-{NODE_ID_PLACEHOLDER}", kafka.name);
        Self { pools, brokers, pod_name, used: BTreeSet::new() }
    }

    /// Converts the configuration at path `at` of a listener with Strimzi's `type_`. Returns
    /// whether all labels and annotations of the brokers were converted.
    pub(super) fn convert(
        &mut self,
        kafka: &mut Object,
        at: &str,
        type_: &str,
        listener: &mut Value,
    ) -> bool {
        let kinds: &[&str] = match type_ {
            "ingress" => &["Service", "Ingress"],
            "route" => &["Service", "Route"],
            _ => &["Service"],
        };
        if type_ == "loadbalancer" {
            put(listener, "loadBalancerClass", kafka.take(&format!("{at}/class")));
        }
        self.set_address(kafka, at, listener);
        let mut is_complete = true;
        for (part, template) in PARTS {
            let (entries, conflicts) = self.broker_metadata(kafka, at, kinds, part, template);
            let path = format!("{at}/brokers/{part}");
            put(listener, part, metadata::without_reserved(kafka, &path, &entries, &RESERVED));
            for key in conflicts.iter().filter(|key| !RESERVED.iter().any(|it| key.starts_with(it)))
            {
                kafka.note(&format!("{path}/{}", key.replace('/', "~1")), &Value::Null, DIFFERS);
                is_complete = false;
            }
        }
        let has_bootstrap = kafka.take(&format!("{at}/createBootstrapService")) != false;
        if has_bootstrap && type_ != "nodeport" {
            self.set_bootstrap(kafka, &format!("{at}/bootstrap"), kinds, listener);
        }
        for index in 0..kafka.count(&format!("{at}/brokers")) {
            kafka.take(&format!("{at}/brokers/{index}/broker"));
        }
        if ["advertisedHost", "annotations", "bootstrap"].iter().any(|it| !listener[it].is_null()) {
            let text = "host names and annotations are kept, but broker IDs may change. While both \
                        clusters run, they need different DNS names and static addresses";
            kafka.note_for_copy(at, &Value::Null, text);
        }
        // Strimzi creates a bootstrap load balancer by default, and the operator only on request.
        if has_bootstrap && type_ == "loadbalancer" && listener["bootstrap"].is_null() {
            listener["bootstrap"] = json!({});
        }
        is_complete
    }

    /// Marks the templates that listeners used as converted.
    pub(super) fn finish(mut self, kafka: &mut Object) {
        for template in &self.used {
            kafka.take(&format!("/spec/kafka/template/{template}/metadata"));
            for pool in &mut self.pools {
                pool.take(&format!("/spec/template/{template}/metadata"));
            }
        }
    }

    fn set_address(&self, kafka: &mut Object, at: &str, listener: &mut Value) {
        let is_routed = listener["type"] == "sni";
        let mut host = |field: &str| {
            let listed = |all: &[(i64, String)]| per_broker::text(all, true).map(Value::from);
            let host = self.setting(kafka, at, field, |it| Some(json!(it)), listed)?;
            let host = host.as_str()?.trim_end_matches('.').to_ascii_lowercase();
            let host = host.replace("{nodeid}", NODE_ID_PLACEHOLDER);
            if is_routed && !host.contains(NODE_ID_PLACEHOLDER) {
                kafka.note(&format!("{at}/brokers"), &json!(host), "left out: has no broker ID");
                return None;
            }
            Some(host)
        };
        put(listener, "advertisedHost", json!(host("advertisedHost").or_else(|| host("host"))));
        let port =
            self.setting(kafka, at, "advertisedPort", per_broker::port_formula, per_broker::port);
        let Some(port) = port else { return };
        let path = format!("{at}/brokers/advertisedPort");
        if is_routed && port.is_string() {
            kafka.note(&path, &port, "left out: type sni has one port for all brokers");
            return;
        }
        if !is_routed {
            kafka.note_for_copy(
                &path,
                &port,
                "kept: check that it leads to the ports of the new Services",
            );
        }
        listener["advertisedPort"] = port;
    }

    /// Converts a setting from the `brokers` list if that covers all brokers, or else from its
    /// template. The source that is not used remains, and is reported.
    fn setting(
        &self,
        kafka: &mut Object,
        at: &str,
        field: &str,
        from_template: impl Fn(&str) -> Option<Value>,
        from_list: impl Fn(&[(i64, String)]) -> Option<Value>,
    ) -> Option<Value> {
        let values = listed(kafka, at, |broker| &broker[field]);
        if let Some(value) = from_list(&values).filter(|_| self.covers_all(&values)) {
            take_listed(kafka, at, field);
            return Some(value);
        }
        let path = format!("{at}/{field}Template");
        let value = from_template(&self.text(kafka.peek(&path))?)?;
        kafka.take(&path);
        Some(value)
    }

    /// Returns the labels or annotations that all brokers share, and the keys of the others.
    fn broker_metadata(
        &mut self,
        kafka: &mut Object,
        at: &str,
        kinds: &[&str],
        part: &str,
        template: &str,
    ) -> (Value, BTreeSet<String>) {
        let (mut entries, mut conflicts) = (json!({}), BTreeSet::new());
        for name in kinds.iter().map(|kind| format!("perPod{kind}")) {
            let common = kafka.peek(&format!("/spec/kafka/template/{name}"));
            let own = self.pools.iter().map(|pool| pool.peek(&format!("/spec/template/{name}")));
            let all = own.map(|own| if own.is_null() { common } else { own });
            let all = all.chain(self.pools.is_empty().then_some(common));
            let all: Vec<&Value> = all.map(|template| &template["metadata"][part]).collect();
            for (key, value) in all.iter().filter_map(|it| it.as_object()).flatten() {
                entries[key] = json!(metadata::text(value));
                conflicts.extend(all.iter().any(|it| it[key] != *value).then(|| key.clone()));
            }
            self.used.insert(name);
        }
        let templated = kafka.take(&format!("{at}/{template}"));
        for (key, value) in templated.as_object().into_iter().flatten() {
            entries[key] = json!(self.text(value));
        }
        let brokers = kafka.peek(&format!("{at}/brokers")).as_array().into_iter().flatten();
        let keys: BTreeSet<&String> =
            brokers.filter_map(|it| it[part].as_object()).flatten().map(|(key, _)| key).collect();
        for key in keys {
            let values = listed(kafka, at, |broker| &broker[part][key]);
            match per_broker::text(&values, key.ends_with("hostname")) {
                Some(text) if self.covers_all(&values) || entries[key] == text => {
                    entries[key] = json!(text);
                }
                _ => conflicts.extend([key.clone()]),
            }
        }
        take_listed(kafka, at, part);
        for key in &conflicts {
            entries[key] = Value::Null;
        }
        (entries, conflicts)
    }

    /// Adds a bootstrap address if Strimzi's has a name or metadata of its own.
    fn set_bootstrap(
        &mut self,
        kafka: &mut Object,
        at: &str,
        kinds: &[&str],
        listener: &mut Value,
    ) {
        let mut bootstrap = Value::Null;
        let mut name = |field: &str| kafka.take_string(&format!("{at}/{field}"));
        let host = name("host").or_else(|| name("alternativeNames/0"));
        put(&mut bootstrap, "host", json!(host.map(|host| host.to_ascii_lowercase())));
        for (part, _) in PARTS {
            let (path, mut sources) = (format!("{at}/{part}"), Vec::new());
            for name in kinds.iter().map(|kind| format!("externalBootstrap{kind}")) {
                sources.push(
                    kafka.peek(&format!("/spec/kafka/template/{name}/metadata/{part}")).clone(),
                );
                self.used.insert(name);
            }
            sources.push(kafka.take(&path));
            let merged: Value =
                sources.iter().filter_map(Value::as_object).flat_map(Clone::clone).collect();
            put(&mut bootstrap, part, metadata::without_reserved(kafka, &path, &merged, &RESERVED));
        }
        for (key, value) in listener["annotations"].as_object().into_iter().flatten() {
            let is_shared = value.as_str().is_some_and(|it| !it.contains(NODE_ID_PLACEHOLDER));
            if is_shared && !bootstrap.is_null() && bootstrap["annotations"][key].is_null() {
                kafka.note(at, &Value::Null, &format!("inherits the brokers' annotation {key}"));
            }
        }
        put(listener, "bootstrap", bootstrap);
    }

    fn text(&self, template: &Value) -> Option<String> {
        Some(metadata::text(template)?.replace("{nodePodName}", &self.pod_name))
    }

    fn covers_all(&self, values: &[(i64, String)]) -> bool {
        values.len() as u64 >= self.brokers
    }
}

/// Returns the ID and value of each item of `brokers` that has the value.
fn listed(kafka: &Object, at: &str, value: impl Fn(&Value) -> &Value) -> Vec<(i64, String)> {
    let brokers = kafka.peek(&format!("{at}/brokers")).as_array().into_iter().flatten();
    brokers.filter_map(|it| it["broker"].as_i64().zip(metadata::text(value(it)))).collect()
}

fn take_listed(kafka: &mut Object, at: &str, field: &str) {
    for index in 0..kafka.count(&format!("{at}/brokers")) {
        kafka.take(&format!("{at}/brokers/{index}/{field}"));
    }
}
