//! Watches KafkaTenants and reports their conditions and usage.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaTenant, KafkaTenantStatus};
use futures::{FutureExt, TryStreamExt};
use jiff::Timestamp;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{Api, Patch, PatchParams};
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::{self, Event};
use kube::{Client, ResourceExt};
use serde_json::{Value, json};
use tokio::time::{Instant, interval_at};

use super::namespaces::Namespaces;
use super::registry::Tenants;
use super::status::{ObservedTenant, status};
use super::warning::Warning;
use super::{diagnostics, enforcement, metrics_access};
use crate::condition::without_transition_times;
use crate::event::error_text;
use crate::k8s::patch;
use crate::k8s::watch::watch;
use crate::key::ClusterKey;

/// Interval between status updates.
const STATUS_EVERY: Duration = Duration::from_secs(5);
/// Maximum number of namespaces per cluster that are read only because a selector names them.
const NAMED_MAX: usize = 256;
/// Interval at which an unchanged [`OwnPolicy`] is written again, in case it was replaced.
const POLICY_EVERY: Duration = Duration::from_secs(60);

/// The chart's NetworkPolicy for the operator's metrics port. The chart cannot know the tenants, so
/// it leaves the ingress rule to the operator.
pub(crate) struct OwnPolicy {
    api: Api<NetworkPolicy>,
    name: String,
    port: u16,
    written: Option<(Value, Instant)>,
}

impl OwnPolicy {
    pub(crate) fn new(client: Client, namespace: &str, name: String, port: u16) -> Self {
        Self { api: Api::namespaced(client, namespace), name, port, written: None }
    }

    async fn update(&mut self, tenants: &Tenants) {
        let mut rule = json!({"ports": [{"port": self.port, "protocol": "TCP"}]});
        if let Some(peers) = tenants.metrics_peers(None).await {
            rule["from"] = json!(peers);
        }
        let patch = json!({"spec": {"ingress": [rule]}});
        if self.written.as_ref().is_some_and(|it| it.0 == patch && it.1.elapsed() < POLICY_EVERY) {
            return;
        }
        match self.api.patch(&self.name, &PatchParams::default(), &Patch::Merge(&patch)).await {
            Ok(_) => self.written = Some((patch, Instant::now())),
            Err(error) => {
                let (name, error) = (&self.name, error_text(&error));
                tracing::warn!(name, error, "failed to update the NetworkPolicy for metrics");
            }
        }
    }
}

/// Keeps `tenants` and `policy` up to date until `stop` completes.
///
/// # Errors
///
/// Fails if the watch ends unexpectedly.
pub(crate) async fn run(
    client: Client,
    namespaces: &[Option<String>],
    tenants: Arc<Tenants>,
    writer: Writer<KafkaTenant>,
    mut policy: Option<OwnPolicy>,
    stop: impl Future<Output = ()>,
) -> Result<(), watcher::Error> {
    let scopes = namespaces.iter().map(|scope| (scope.clone(), ready(()).boxed())).collect();
    let mut events = pin!(watch(&client, scopes, &tenants.store, writer));
    let mut unlisted: BTreeSet<usize> = (0..namespaces.len()).collect();
    let mut ticks = interval_at(Instant::now() + STATUS_EVERY, STATUS_EVERY);
    let mut named = Namespaces::default();
    let mut stop = pin!(stop);
    loop {
        tokio::select! {
            () = &mut stop => return Ok(()),
            event = events.try_next() => match event? {
                Some((scope, Event::InitDone)) => {
                    unlisted.remove(&scope);
                    if unlisted.is_empty() {
                        tenants.mark_listed();
                    }
                }
                Some(_) => {}
                None => return Ok(()),
            },
            _ = ticks.tick() => {
                tenants.announce_selectors();
                if let Some(policy) = &mut policy {
                    Box::pin(policy.update(&tenants)).await;
                }
                write_statuses(&client, &tenants, namespaces, &mut named).await;
            }
        }
    }
}

/// Writes the statuses that have changed.
async fn write_statuses(
    client: &Client,
    tenants: &Tenants,
    watched: &[Option<String>],
    namespaces: &mut Namespaces,
) {
    // A cluster cannot be reported missing before KafkaClusters are listed.
    let Some(clusters) = tenants.clusters() else { return };
    let all = tenants.store.state();
    let keys: BTreeSet<ClusterKey> = all.iter().map(|tenant| key_of(tenant)).collect();
    let mut found = BTreeMap::new();
    for key in keys {
        let warnings = warnings(client, tenants, &key, namespaces).await;
        found.insert(key, warnings);
    }
    for tenant in &all {
        let (spec, used) = (&tenant.spec, tenants.used(tenant));
        let key = key_of(tenant);
        let cluster = clusters.get(&key);
        // A namespace with usage must exist.
        let lacks_namespace =
            used.is_empty() && namespaces.is_missing(client, &spec.namespace_selector).await;
        let cluster = cluster.as_ref();
        let warnings = found.get_mut(&key).and_then(|it| it.remove(&tenant.name_any()));
        let mut warnings = warnings.unwrap_or_default();
        let enforced = tenants.enforcement(&key, &tenant.name_any());
        if let Some(cluster) = cluster {
            let enforced = enforced.clone().unwrap_or_default();
            warnings.extend(enforcement::warnings(
                tenant,
                all.as_slice(),
                &key,
                cluster,
                &enforced,
            ));
        }
        warnings.extend(metrics_access::warning(tenant, tenants.scrapers()));
        let observed =
            ObservedTenant { cluster, watched, lacks_namespace, namespaces: used, warnings };
        let mut status = status(tenant, observed, Timestamp::now());
        if let Some(enforced) = enforced {
            status.enforced_namespaces = (enforced.namespaces > 0).then_some(enforced.namespaces);
        }
        if tenant.status.as_ref().is_some_and(|current| is_same(current, &status)) {
            continue;
        }
        let namespace = key.namespace;
        let api: Api<KafkaTenant> = Api::namespaced(client.clone(), &namespace);
        if let Err(error) = patch::status(&api, &**tenant, &status).await {
            let (name, error) = (tenant.name_any(), error_text(&error));
            tracing::warn!(namespace, name, error, "failed to update KafkaTenant status");
        }
    }
}

fn key_of(tenant: &KafkaTenant) -> ClusterKey {
    let namespace = tenant.namespace().unwrap_or_default();
    ClusterKey { namespace, cluster: tenant.spec.cluster_ref.name.clone() }
}

/// Returns the warnings of a cluster's KafkaTenants by name. The operator cannot list namespaces,
/// so it checks only those with resources or named by a selector.
async fn warnings(
    client: &Client,
    tenants: &Tenants,
    key: &ClusterKey,
    namespaces: &mut Namespaces,
) -> BTreeMap<String, Vec<Warning>> {
    let (cluster_tenants, mut directory) = (tenants.of_cluster(key), tenants.recent());
    let mut named: BTreeSet<String> = BTreeSet::new();
    for tenant in &cluster_tenants {
        named.extend(tenant.spec.namespace_selector.names().unwrap_or_default().iter().cloned());
    }
    named.retain(|name| !directory.contains_key(name));
    for name in named.into_iter().take(NAMED_MAX) {
        if let Some(info) = namespaces.get(client, &name).await {
            directory.insert(name, info);
        }
    }
    diagnostics::warnings(&cluster_tenants, key, &directory, &tenants.owner_topics(key))
}

fn is_same(a: &KafkaTenantStatus, b: &KafkaTenantStatus) -> bool {
    a.observed_generation == b.observed_generation
        && a.namespaces == b.namespaces
        && a.enforced_namespaces == b.enforced_namespaces
        && a.effective_grant == b.effective_grant
        && without_transition_times(&a.conditions) == without_transition_times(&b.conditions)
}

#[cfg(test)]
mod tests {
    use futures::StreamExt;

    use super::super::grant::tests::tenant;
    use super::*;
    use crate::fake::FakeApi;

    #[tokio::test]
    async fn new_tenant_closes_metrics_ports() {
        let (api, (tenants, mut writer)) = (FakeApi::default(), Tenants::new());
        let (kind, id) = ("networkpolicies", ("system", "scrapers"));
        api.put(kind, id, json!({"metadata": {"name": "scrapers"}, "spec": {"podSelector": {}}}));
        let mut policy = OwnPolicy::new(api.client(), id.0, id.1.to_owned(), 8080);
        let mut changes = pin!(tenants.selector_changes());
        let mut tick = async || {
            tenants.announce_selectors();
            policy.update(&tenants).await;
            let peers = api.get(kind, id).unwrap()["spec"]["ingress"][0]["from"].take();
            (changes.next().now_or_never().is_some(), api.writes(), peers)
        };
        tenants.mark_listed();
        assert_eq!(tick().await, (true, 1, Value::Null));
        assert_eq!(tick().await, (false, 1, Value::Null));

        let shop = tenant("a", &json!({"namespaceSelector": {"matchLabels": {"team": "shop"}}}));
        writer.apply_watcher_event(&Event::Apply(Arc::unwrap_or_clone(shop)));
        let others = json!([{"key": "team", "operator": "NotIn", "values": ["shop"]}]);
        let peers =
            json!([{"podSelector": {}}, {"namespaceSelector": {"matchExpressions": others}}]);
        assert_eq!(tick().await, (true, 2, peers));
    }
}
