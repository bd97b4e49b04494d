//! Metrics derived from resource statuses: conditions, counts and certificate expiry.

mod connect;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use barnabas_crds::{KafkaCluster, KafkaClusterLink, KafkaSchema, KafkaTenant, KafkaTopic};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt};
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{Gauge, Opts};

use crate::key::ClusterKey;
use crate::pki::Lifetimes;
use crate::poison::Unpoisoned;
use crate::reason::Reason;

/// Maximum number of exported resources per kind, ordered by namespace and name.
const RESOURCES_MAX: usize = 10_000;

const SECONDS_PER_DAY: f64 = 24.0 * 3600.0;

/// Expiry of a cluster's signing CAs, by purpose.
pub(crate) type CaExpiries = BTreeMap<&'static str, Timestamp>;

/// A resource whose status is exported as metrics.
pub(crate) trait StatusMetrics:
    Resource<DynamicType = ()> + Clone + Send + Sync + 'static
{
    /// `status.conditions`.
    fn conditions(&self) -> &[Condition];

    /// Listener name and expiry of each certificate in the status. The name is empty for
    /// operator-issued certificates.
    fn certificates(&self) -> Vec<(&str, &str)> {
        Vec::new()
    }

    /// The cluster that issues the resource's certificate, if it has one.
    fn issuer(&self) -> Option<ClusterKey> {
        None
    }

    /// `status.brokers`, as `ready/total`.
    fn brokers(&self) -> Option<&str> {
        None
    }

    /// The number of nodes pending restart, if the resource has nodes.
    fn to_restart(&self) -> Option<usize> {
        None
    }

    /// Additional series that are specific to this kind.
    fn kind_series(&self) -> Vec<MetricFamily> {
        Vec::new()
    }
}

impl StatusMetrics for KafkaCluster {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }

    fn certificates(&self) -> Vec<(&str, &str)> {
        let Some(status) = &self.status else { return Vec::new() };
        let issued = status.certificate_expires.as_deref().map(|at| ("", at));
        let listeners = status.listeners.iter();
        let user_provided =
            listeners.filter_map(|it| Some((&*it.name, it.certificate_expires.as_deref()?)));
        issued.into_iter().chain(user_provided).collect()
    }

    fn issuer(&self) -> Option<ClusterKey> {
        self.status.as_ref()?.certificate_expires.as_ref()?;
        Some(ClusterKey { namespace: self.namespace()?, cluster: self.name_any() })
    }

    fn brokers(&self) -> Option<&str> {
        self.status.as_ref()?.brokers.as_deref()
    }

    fn to_restart(&self) -> Option<usize> {
        let nodes = &self.status.as_ref()?.nodes;
        Some(nodes.iter().filter(|node| node.restart.is_some()).count())
    }

    fn kind_series(&self) -> Vec<MetricFamily> {
        let Some(status) = &self.status else { return Vec::new() };
        let (namespace, name) = (self.namespace().unwrap_or_default(), self.name_any());
        CRITICAL_RACKS.series([&namespace, &name], status.critical_racks.len() as f64)
    }
}

impl StatusMetrics for KafkaTopic {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }
}

impl StatusMetrics for KafkaSchema {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }
}

impl StatusMetrics for KafkaClusterLink {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }
}

impl StatusMetrics for KafkaTenant {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }
}

/// Collector for watched resources. Series are rebuilt on each scrape, so they disappear with their
/// resource. Clones share state.
#[derive(Clone, Default)]
pub(crate) struct ResourceMetrics {
    kinds: Arc<Mutex<BTreeMap<String, Scrape>>>,
    /// The source of certificate lifetimes.
    clusters: Arc<Mutex<Option<Store<KafkaCluster>>>>,
    /// CA expiry, which is not part of any status.
    cas: Arc<Mutex<BTreeMap<ClusterKey, CaExpiries>>>,
    /// Node certificate expiry by cluster.
    certificates: Arc<Mutex<BTreeMap<ClusterKey, Timestamp>>>,
}

/// Collects the series of all resources of a kind.
type Scrape = Box<dyn Fn(&ResourceMetrics, Timestamp) -> Vec<MetricFamily> + Send>;

impl ResourceMetrics {
    /// Starts exporting the resources in `store`.
    pub(crate) fn watch<K: StatusMetrics>(&self, store: Store<K>) {
        let scrape = move |metrics: &Self, now: Timestamp| -> Vec<MetricFamily> {
            let mut resources = store.state();
            resources.sort_by_cached_key(|resource| (resource.namespace(), resource.name_any()));
            let exported = resources.iter().take(RESOURCES_MAX);
            let mut series = Vec::new();
            for resource in exported {
                series.extend(status_series(&**resource, now));
                if let Some(lifetimes) = resource.issuer().and_then(|it| metrics.lifetimes(&it)) {
                    let (kind, name) = (K::kind(&()), resource.name_any());
                    let namespace = resource.namespace().unwrap_or_default();
                    let overdue = lifetimes.certificate_overdue() as f64 / SECONDS_PER_DAY;
                    series.extend(OVERDUE.series([&*kind, &*namespace, &*name, ""], overdue));
                }
            }
            series
        };
        let mut kinds = self.kinds.lock().unpoisoned();
        kinds.insert(K::kind(&()).into_owned(), Box::new(scrape));
    }

    /// Like [`Self::watch`], and takes certificate lifetimes from these clusters.
    pub(crate) fn watch_clusters(&self, store: Store<KafkaCluster>) {
        *self.clusters.lock().unpoisoned() = Some(store.clone());
        self.watch(store);
    }

    /// Records the expiry of a cluster's CAs, if any.
    pub(crate) fn record_cas(&self, cluster: &ClusterKey, expiry: CaExpiries) {
        let mut cas = self.cas.lock().unpoisoned();
        if expiry.is_empty() {
            cas.remove(cluster);
        } else {
            cas.insert(cluster.clone(), expiry);
        }
    }

    /// Records the expiry of a cluster's node certificate, if any.
    pub(crate) fn record_certificate(&self, cluster: &ClusterKey, expires: Option<Timestamp>) {
        let mut certificates = self.certificates.lock().unpoisoned();
        if let Some(expires) = expires {
            certificates.insert(cluster.clone(), expires);
        } else {
            certificates.remove(cluster);
        }
    }

    /// Exports no resources until others are watched.
    pub(crate) fn clear(&self) {
        self.kinds.lock().unpoisoned().clear();
        self.cas.lock().unpoisoned().clear();
        self.certificates.lock().unpoisoned().clear();
        *self.clusters.lock().unpoisoned() = None;
    }

    /// The lifetimes of a cluster that sets `spec.certificates`.
    fn lifetimes(&self, key: &ClusterKey) -> Option<Lifetimes> {
        let reference = ObjectRef::<KafkaCluster>::new(&key.cluster).within(&key.namespace);
        let cluster = self.clusters.lock().unpoisoned().as_ref()?.get(&reference)?;
        let spec = cluster.spec.certificates.as_ref()?;
        Some(Lifetimes::from_days(spec.validity_days, spec.ca_validity_days))
    }
}

impl Collector for ResourceMetrics {
    /// Empty, because families are built on collection. A registry accepts only one such collector.
    fn desc(&self) -> Vec<&Desc> {
        Vec::new()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let now = Timestamp::now();
        let mut series = Vec::new();
        for scrape in self.kinds.lock().unpoisoned().values() {
            series.extend(scrape(self, now));
        }
        for (cluster, expiry) in self.cas.lock().unpoisoned().iter().take(RESOURCES_MAX) {
            series.extend(ca_series(cluster, expiry, self.lifetimes(cluster), now));
        }
        for (cluster, expires) in self.certificates.lock().unpoisoned().iter().take(RESOURCES_MAX) {
            let labels = [&*cluster.namespace, &*cluster.cluster];
            series.extend(NODE_CERTIFICATES.series(labels, expires.as_second() as f64));
        }
        series
    }
}

/// Gauges with the same name.
struct Family<const N: usize> {
    name: &'static str,
    help: &'static str,
    labels: [&'static str; N],
}

const CONDITIONS: Family<4> = Family {
    name: "barnabas_resource_condition",
    help: "1 if a condition of a resource is True, or else 0",
    labels: ["kind", "namespace", "name", "type"],
};

const HIBERNATED: Family<3> = Family {
    name: "barnabas_resource_hibernated",
    help: "1 for a hibernated cluster, and for each resource that waits for one",
    labels: ["kind", "namespace", "name"],
};

const CERTIFICATES: Family<5> = Family {
    name: "barnabas_certificate_days_left",
    help: "Days until the certificate of a user, cluster, listener or CA expires",
    labels: ["kind", "namespace", "name", "listener", "authority"],
};

const OVERDUE: Family<4> = Family {
    name: "barnabas_certificate_overdue_days",
    help: "Days left below which the renewal of a certificate with a custom lifetime is overdue",
    labels: ["kind", "namespace", "name", "authority"],
};

const NODE_CERTIFICATES: Family<2> = Family {
    name: "barnabas_operator_certificate_expiration_timestamp_seconds",
    help: "Expiry time of a cluster's node certificate, which is renewed four months earlier",
    labels: ["namespace", "cluster"],
};

const BROKERS: Family<3> = Family {
    name: "barnabas_brokers",
    help: "Number of ready and expected brokers in a cluster",
    labels: ["namespace", "cluster", "state"],
};

const TO_RESTART: Family<2> = Family {
    name: "barnabas_nodes_to_restart",
    help: "Nodes of a cluster that have to be restarted",
    labels: ["namespace", "cluster"],
};

const CRITICAL_RACKS: Family<2> = Family {
    name: "barnabas_critical_racks",
    help: "Racks of a cluster whose loss would stop the controller quorum or acks=all writes",
    labels: ["namespace", "cluster"],
};

impl<const N: usize> Family<N> {
    /// Builds a single-series family. The registry merges families by name.
    ///
    /// `GaugeVec` is avoided because it hashes label values without a separator, so (`a`, `bc`) and
    /// (`ab`, `c`) would collide.
    fn series(&self, values: [&str; N], number: f64) -> Vec<MetricFamily> {
        let labels = self.labels.into_iter().zip(values);
        let labels = labels.map(|(label, value)| (label.to_owned(), value.to_owned()));
        let options = Opts::new(self.name, self.help).const_labels(labels.collect());
        // The names are valid.
        let Ok(gauge) = Gauge::with_opts(options) else { return Vec::new() };
        gauge.set(number);
        gauge.collect()
    }
}

fn status_series<K: StatusMetrics>(resource: &K, now: Timestamp) -> Vec<MetricFamily> {
    let (kind, name) = (K::kind(&()), resource.name_any());
    let namespace = resource.namespace().unwrap_or_default();
    let mut series = Vec::new();
    for condition in resource.conditions() {
        let labels = [&*kind, &*namespace, &*name, &*condition.type_];
        let is_true = condition.status == "True";
        series.extend(CONDITIONS.series(labels, is_true.into()));
    }
    if resource.conditions().iter().any(|it| it.reason == Reason::Hibernated) {
        series.extend(HIBERNATED.series([&*kind, &*namespace, &*name], 1.0));
    }
    for (listener, expires) in resource.certificates() {
        let Ok(expires) = expires.parse::<Timestamp>() else { continue };
        let labels = [&*kind, &*namespace, &*name, listener, ""];
        series.extend(CERTIFICATES.series(labels, days(now, expires)));
    }
    if let Some((ready, expected)) = resource.brokers().and_then(|it| it.split_once('/')) {
        for (state, count) in [("ready", ready), ("expected", expected)] {
            let count: i64 = count.parse().unwrap_or_default();
            series.extend(BROKERS.series([&*namespace, &*name, state], count as f64));
        }
    }
    if let Some(count) = resource.to_restart() {
        series.extend(TO_RESTART.series([&*namespace, &*name], count as f64));
    }
    series.extend(resource.kind_series());
    series
}

fn ca_series(
    cluster: &ClusterKey,
    expiry: &CaExpiries,
    lifetimes: Option<Lifetimes>,
    now: Timestamp,
) -> Vec<MetricFamily> {
    let kind = KafkaCluster::kind(&());
    let mut series = Vec::new();
    for (ca, expiry) in expiry {
        let labels = [&*kind, &*cluster.namespace, &*cluster.cluster, "", ca];
        series.extend(CERTIFICATES.series(labels, days(now, *expiry)));
        if let Some(lifetimes) = lifetimes {
            let labels = [&*kind, &*cluster.namespace, &*cluster.cluster, ca];
            series.extend(OVERDUE.series(labels, lifetimes.ca_overdue() as f64 / SECONDS_PER_DAY));
        }
    }
    series
}

fn days(now: Timestamp, until: Timestamp) -> f64 {
    (until.as_second() - now.as_second()) as f64 / SECONDS_PER_DAY
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use barnabas_crds::KafkaUser;
    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use prometheus::TextEncoder;
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures;
    use crate::metrics::Metrics;
    use crate::tenant::{Tenants, tenant};

    fn events() -> ClusterKey {
        ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() }
    }

    fn stalled() -> KafkaCluster {
        let status = json!({
            "conditions": [{
                "type": "Stalled",
                "status": "True",
                "reason": "Invalid",
                "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            }],
            "brokers": "1/3",
            "criticalRacks": [{"name": "a", "stopsQuorum": true, "partitions": 0}],
            "nodes": [
                {"id": 0, "pod": "events-brokers-0", "state": "Running"},
                {"id": 1, "pod": "events-brokers-1", "state": "Running", "restart": "why"},
            ],
            "certificateExpires": "2026-01-11T00:00:00Z",
            "listeners": [
                {"name": "clients", "bootstrapServers": "b:9092"},
                {
                    "name": "web",
                    "bootstrapServers": "b:9093",
                    "certificateExpires": "2025-12-31T00:00:00Z",
                },
            ],
        });
        KafkaCluster { status: serde_json::from_value(status).unwrap(), ..fixtures::resource() }
    }

    fn hibernated_with_short_lifetimes() -> KafkaCluster {
        let mut cluster = stalled();
        cluster.status.as_mut().unwrap().conditions[0].reason = "Hibernated".to_owned();
        let lifetimes = json!({"validityDays": 73, "caValidityDays": 730});
        cluster.spec.certificates = serde_json::from_value(lifetimes).unwrap();
        cluster
    }

    fn store_with<K: StatusMetrics>(resource: K) -> Store<K> {
        let (store, mut writer) = reflector::store();
        writer.apply_watcher_event(&Event::Apply(resource));
        store
    }

    #[test]
    fn exports_status_as_metrics() {
        let at = |text: &str| text.parse::<Timestamp>().unwrap();
        let now = at("2026-01-01T00:00:00Z");
        let (nodes, clients) = (at("2026-01-03T00:00:00Z"), at("2026-01-04T00:00:00Z"));
        let expiry = CaExpiries::from([("nodes", nodes), ("clients", clients)]);
        let series =
            [status_series(&stalled(), now), ca_series(&events(), &expiry, None, now)].concat();
        let text = TextEncoder::new().encode_to_string(&series).unwrap();
        let certificate = |ca: &str, listener: &str, days: i32| {
            format!(
                "barnabas_certificate_days_left{{authority=\"{ca}\",kind=\"KafkaCluster\",\
                 listener=\"{listener}\",name=\"events\",namespace=\"kafka\"}} {days}"
            )
        };
        let cluster = "cluster=\"events\",namespace=\"kafka\"";
        let expected = [
            "barnabas_resource_condition{kind=\"KafkaCluster\",name=\"events\",\
             namespace=\"kafka\",type=\"Stalled\"} 1"
                .to_owned(),
            certificate("", "", 10),
            // Already expired.
            certificate("", "web", -1),
            format!("barnabas_brokers{{{cluster},state=\"ready\"}} 1"),
            format!("barnabas_brokers{{{cluster},state=\"expected\"}} 3"),
            format!("barnabas_nodes_to_restart{{{cluster}}} 1"),
            format!("barnabas_critical_racks{{{cluster}}} 1"),
            certificate("clients", "", 3),
            certificate("nodes", "", 2),
        ];
        let samples: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(samples, expected);
    }

    #[test]
    fn exports_separate_series_for_similar_names() {
        let (store, mut writer) = reflector::store();
        let metrics = Metrics::new().unwrap();
        metrics.resources.watch(store);
        for (namespace, name) in [("a", "bc"), ("ab", "c")] {
            let key = ClusterKey { namespace: namespace.to_owned(), cluster: name.to_owned() };
            let mut resource = stalled();
            resource.metadata.namespace = Some(key.namespace.clone());
            resource.metadata.name = Some(key.cluster.clone());
            writer.apply_watcher_event(&Event::Apply(resource));
            metrics.record_certificate(&key, Some(Timestamp::UNIX_EPOCH));
            let expiry = CaExpiries::from([("nodes", Timestamp::UNIX_EPOCH)]);
            metrics.resources.record_cas(&key, expiry);
        }
        let text = metrics.text();
        let exported = |name: &str| text.lines().filter(|line| line.contains(name)).count();
        assert_eq!((exported("\"bc\""), exported("\"c\"")), (9, 9), "{text}");
    }

    #[test]
    fn exports_all_metrics_used_by_chart() {
        let metrics = Metrics::new().unwrap();
        metrics.resources.watch_clusters(store_with(hibernated_with_short_lifetimes()));
        metrics.resources.watch(store_with(connect::tests::degraded_connect()));
        metrics.resources.watch(store_with(connect::tests::degraded_mirror()));
        metrics.failures.with_label_values(&["KafkaCluster"]).inc();
        let text = metrics.text();
        let chart = Path::new("../charts/barnabas-operator");
        let files =
            ["alerts.yaml", "dashboards/kafka-cluster.json", "dashboards/kafka-operator.json"];
        // Brokers export these.
        let is_of_broker = |name: &str| {
            name.starts_with("barnabas_backup_")
                || name.starts_with("barnabas_bucket_")
                || name.starts_with("barnabas_damage")
                || name.starts_with("barnabas_log_dir_")
                || name.starts_with("barnabas_lost_offset_")
                || name.starts_with("barnabas_sweeper_")
                || name.starts_with("barnabas_tiered_storage_")
                || name.starts_with("barnabas_tenant_")
                || name.starts_with("barnabas_link_")
        };
        for file in files {
            let content = fs::read_to_string(chart.join(file)).unwrap();
            let words =
                content.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
            for name in words.filter(|word| word.starts_with("barnabas_") && !is_of_broker(word)) {
                let family = format!("# TYPE {} ", name.trim_end_matches("_bucket"));
                assert!(text.lines().any(|line| line.starts_with(&family)), "{file}: {name}");
            }
        }
    }

    #[test]
    fn scales_overdue_days_with_lifetimes_of_issuer() {
        let user = json!({
            "metadata": {"name": "app", "namespace": "shop"},
            "spec": {
                "clusterRef": {"name": "events", "namespace": "kafka"},
                "authentication": {"type": "tls"},
            },
            "status": {"certificateExpires": "2026-01-11T00:00:00Z"},
        });
        let metrics = Metrics::new().unwrap();
        metrics.resources.watch_clusters(store_with(hibernated_with_short_lifetimes()));
        metrics.resources.watch(store_with(serde_json::from_value::<KafkaUser>(user).unwrap()));
        let expiry = CaExpiries::from([("nodes", Timestamp::UNIX_EPOCH)]);
        metrics.resources.record_cas(&events(), expiry);
        let text = metrics.text();
        for sample in [
            r#"{authority="",kind="KafkaCluster",name="events",namespace="kafka"} 18"#,
            r#"{authority="",kind="KafkaUser",name="app",namespace="shop"} 18"#,
            r#"{authority="nodes",kind="KafkaCluster",name="events",namespace="kafka"} 36"#,
        ] {
            assert!(text.contains(&format!("{}{sample}\n", OVERDUE.name)), "{sample}: {text}");
        }
    }

    #[test]
    fn exports_unready_tenant() {
        let (tenants, mut writer) = Tenants::new();
        let metrics = Metrics::new().unwrap();
        metrics.resources.watch(tenants.store.clone());
        let status = json!({"conditions": [{
            "type": "Ready",
            "status": "False",
            "reason": "ClusterNotFound",
            "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        }]});
        let status = serde_json::from_value(status).unwrap();
        let tenant = Arc::unwrap_or_clone(tenant("shops", &json!({})));
        writer.apply_watcher_event(&Event::Apply(KafkaTenant { status, ..tenant }));
        let series = "barnabas_resource_condition{kind=\"KafkaTenant\",name=\"shops\",\
             namespace=\"kafka\",type=\"Ready\"} 0";
        assert!(metrics.text().lines().any(|line| line == series), "{}", metrics.text());
    }

    #[test]
    fn drops_series_of_deleted_resource() {
        let (store, mut writer) = reflector::store();
        let resources = ResourceMetrics::default();
        resources.watch(store);
        writer.apply_watcher_event(&Event::Apply(stalled()));
        let series = || resources.collect().iter().map(|it| it.get_metric().len()).sum::<usize>();
        assert_eq!(series(), 7);
        writer.apply_watcher_event(&Event::Delete(stalled()));
        assert_eq!(series(), 0);
    }

    #[test]
    fn former_leader_exports_no_resources() {
        let (store, mut writer) = reflector::store();
        let metrics = Metrics::new().unwrap();
        writer.apply_watcher_event(&Event::Apply(stalled()));
        let exported = || metrics.text().lines().filter(|line| line.contains("\"events\"")).count();
        for _ in 0..2 {
            metrics.resources.watch(store.clone());
            metrics.record_certificate(&events(), Some(Timestamp::UNIX_EPOCH));
            let expiry = CaExpiries::from([("nodes", Timestamp::UNIX_EPOCH)]);
            metrics.resources.record_cas(&events(), expiry);
            assert_eq!(exported(), 9);
            metrics.step_down();
            assert_eq!(exported(), 0);
        }
    }
}
