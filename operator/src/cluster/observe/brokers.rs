//! Queries the brokers for the cluster's state. Makes no decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use barnabas_crds::config::dynamic;
use barnabas_metadata::config::LOG_DURABLE_ACKS;
use barnabas_metadata::machines::COLOCATED_BROKERS;
use futures::future::join_all;
use tokio::time::timeout;

use crate::cluster::plan::admission::Admitted;
use crate::cluster::plan::{machines, quotas};
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::defaults;
use crate::kafka::{Admin, Broker, Error, InheritedQuotas, Partition, Quorum};

/// Timeout for querying the brokers.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for the quorum query alone, since there may be no active controller.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(3);

/// Number of brokers to try, since the first may be shutting down.
const ATTEMPTS: usize = 3;

/// Adds the Kafka state to `state` if any broker is ready.
pub(crate) async fn query_brokers(admin: &Admin, spec: &Admitted, state: &mut ClusterState) {
    if !state.observed.is_queryable() {
        return;
    }
    let (restarts, leaving) = spec.pending_changes(state);
    state.live = read(admin, spec, restarts, &leaving).await;
    // The response may reveal that a restart is needed.
    if !restarts && spec.pending_changes(state).0 {
        let refreshed = read(admin, spec, true, &leaving).await;
        state.live = refreshed.or(state.live.take());
    }
    super::repair::query(admin, state).await;
    if let Some(live) = &mut state.live {
        query_inherited_quotas(admin, spec, live).await;
        if let Some(value) = spec.config.get(LOG_DURABLE_ACKS) {
            live.accepts_durability_default =
                accepts(admin, spec, live, LOG_DURABLE_ACKS, value).await;
        }
        let observed = &state.observed;
        if let Some(Some(value)) = machines::change(spec, observed, live).get(COLOCATED_BROKERS) {
            live.accepts_machines = accepts(admin, spec, live, COLOCATED_BROKERS, value).await;
        }
        if state.has_crl {
            live.ignoring_crls = ignoring_crls(admin, observed.broker_addresses(spec)).await;
        }
        live.unregistered_controllers =
            admin.unregistered_controllers(|id| observed.has_pod_of(id));
    }
}

/// Returns the brokers that respond, and do not enforce CRLs.
async fn ignoring_crls(admin: &Admin, brokers: BTreeMap<i32, SocketAddr>) -> BTreeSet<i32> {
    let queries = brokers.into_iter().map(|(id, address)| async move {
        let enforces = timeout(QUERY_TIMEOUT, admin.for_broker(address).enforces_crls(id)).await;
        matches!(enforces, Ok(Ok(false))).then_some(id)
    });
    join_all(queries).await.into_iter().flatten().collect()
}

/// Finds the default quotas that apply to the nodes and the operator. The next reconciliation
/// retries a failure.
async fn query_inherited_quotas(admin: &Admin, spec: &Spec, live: &mut KafkaState) {
    let Some(defaults) = live.default_quotas.as_ref().filter(|it| !it.is_empty()) else { return };
    for user in quotas::exempt_users(spec) {
        let Ok(Ok(found)) = timeout(QUERY_TIMEOUT, admin.quotas(Some(&user))).await else { return };
        let inherited = quotas::inherited(defaults, found.get(&user));
        if !inherited.is_empty() {
            live.inherited_quotas.insert(user, inherited);
        }
    }
}

/// Whether a cluster-wide config can be set. Asks the controller, which alone knows the release of
/// every node. The next reconciliation retries a failure.
async fn accepts(admin: &Admin, spec: &Spec, live: &KafkaState, name: &str, value: &str) -> bool {
    // Apache Kafka's controller accepts any name.
    if spec.adoption.is_some() || live.quorum.leader.is_none() {
        return false;
    }
    let response = timeout(QUERY_TIMEOUT, admin.validate_default(name, value)).await;
    if let Ok(Ok(Err(error))) = &response {
        tracing::info!(%error, "{name} waits for an upgrade");
    }
    matches!(response, Ok(Ok(Ok(()))))
}

/// Queries the cluster. Returns `None` on failure or timeout. `restarts` is whether restarts are
/// pending, and `leaving` lists the brokers being removed.
async fn read(
    admin: &Admin,
    spec: &Spec,
    restarts: bool,
    leaving: &BTreeSet<i32>,
) -> Option<KafkaState> {
    let live = try_to_read(admin, spec, restarts, leaving).await;
    admin.record_observation(live.is_some());
    live
}

async fn try_to_read(
    admin: &Admin,
    spec: &Spec,
    restarts: bool,
    leaving: &BTreeSet<i32>,
) -> Option<KafkaState> {
    for _ in 0..ATTEMPTS {
        let Ok(response) = timeout(QUERY_TIMEOUT, query(admin, spec, restarts, leaving)).await
        else {
            admin.switch_broker().await;
            return None;
        };
        match response {
            Ok(live) => {
                // A broker partitioned from the controllers keeps reporting stale problems.
                if live.quorum.leader.is_none() || live.is_degraded() {
                    admin.switch_broker().await;
                }
                return Some(live);
            }
            Err(error) => {
                tracing::debug!(%error, "failed to query the cluster state from a broker");
                admin.switch_broker().await;
            }
        }
    }
    None
}

async fn query(
    admin: &Admin,
    spec: &Spec,
    restarts: bool,
    leaving: &BTreeSet<i32>,
) -> Result<KafkaState, Error> {
    let quorum = match timeout(QUORUM_TIMEOUT, admin.quorum()).await {
        // Without an active controller, the broker returns an error or blocks.
        Ok(Err(Error::Rejected(_))) | Err(_) => Quorum::default(),
        Ok(other) => other?,
    };
    let brokers = admin.registered().await?;
    // A fenced broker cannot report its cordon to the controllers, so do not wait for it.
    let is_leaving = |(id, broker): &(&i32, &Broker)| leaving.contains(id) && !broker.fenced;
    let remaining = brokers.iter().filter(|broker| !is_leaving(broker)).count();
    // Check the cordon before listing partitions, so that no replica can be added after the
    // listing.
    let check_cordon = !leaving.is_empty() && quorum.leader.is_some();
    let cordoned = check_cordon && admin.places_on_at_most(remaining).await?;
    let mut partitions = admin.partitions().await?;
    let reassignments = admin.load_reassignments(&mut partitions).await?;
    let rack = |id: &i32| brokers.get(id)?.rack.as_ref();
    let has_racks = brokers.keys().filter_map(rack).collect::<BTreeSet<_>>().len() > 1;
    let shares_rack = |p: &Partition| {
        has_racks && p.replicas.iter().map(rack).collect::<BTreeSet<_>>().len() < p.replicas.len()
    };
    let needs_min_isr = |p: &&Partition| restarts || p.under_replicated() || shares_rack(p);
    let topics: BTreeSet<&str> =
        partitions.iter().filter(needs_min_isr).map(|p| &*p.topic).collect();
    let topics: Vec<String> = topics.into_iter().map(str::to_owned).collect();
    let min_isr = admin.min_isr(&topics).await?;
    let names = [defaults::MANAGED, &dynamic::NAMES, &dynamic::BACKUP_RETENTION].concat();
    let defaults = admin.defaults(&names).await?;
    let (mut metadata_levels, mut own_levels) = (None, None);
    if quorum.leader.is_some() {
        own_levels = admin.own_levels(spec.disables_extensions).await.ok();
        if spec.adoption.is_none() {
            metadata_levels = admin.metadata_levels().await.unwrap_or_default();
        }
    }
    let default_quotas = admin.default_quotas().await?;
    let has_static_quorum =
        spec.layout.may_have_static_quorum() && !admin.has_dynamic_quorum().await?;
    Ok(KafkaState {
        has_static_quorum,
        brokers,
        partitions,
        reassignments,
        min_isr,
        cordoned,
        defaults,
        default_quotas,
        metadata_levels,
        own_levels,
        inherited_quotas: InheritedQuotas::new(),
        quorum,
        unregistered_controllers: BTreeSet::new(),
        accepts_durability_default: false,
        accepts_machines: false,
        ignoring_crls: BTreeSet::new(),
    })
}
