//! Asks the brokers how a cluster stands. Only here, and nothing is decided here.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::timeout;

use crate::cluster::plan::desired::outlook;
use crate::cluster::plan::quotas;
use crate::cluster::spec::Spec;
use crate::cluster::spec::defaults;
use crate::cluster::state::Facts;
use crate::cluster::state::live::Live;
use crate::kafka::{Admin, Broker, Error, InheritedQuotas, Partition, Quorum};

/// How long the brokers get to answer.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// How much of that is for the controllers, of whom there may be none.
const QUORUM_MAX: Duration = Duration::from_secs(3);

/// How many brokers are asked: the first may be the one that stops.
const ATTEMPTS: usize = 3;

/// Adds to the facts what the brokers say, if any serves.
pub(crate) async fn ask_brokers(admin: &Admin, spec: &Spec, facts: &mut Facts) {
    if !facts.observed.serves() {
        return;
    }
    let (restarts, leaving) = outlook(spec, facts);
    facts.live = read(admin, restarts, &leaving).await;
    // What they say may be the reason for a restart.
    if !restarts && outlook(spec, facts).0 {
        let more = read(admin, true, &leaving).await;
        facts.live = more.or(facts.live.take());
    }
    if let Some(live) = &mut facts.live {
        ask_inherited_quotas(admin, spec, live).await;
    }
}

/// Finds the default quotas that apply to the nodes and the operator. After a failure, the next
/// reconciliation asks again.
async fn ask_inherited_quotas(admin: &Admin, spec: &Spec, live: &mut Live) {
    let Some(defaults) = live.default_quotas.as_ref().filter(|it| !it.is_empty()) else { return };
    for user in quotas::exempt_users(spec.cluster()) {
        let Ok(Ok(found)) = timeout(ANSWER_MAX, admin.quotas(Some(&user))).await else { return };
        let inherited = quotas::inherited(defaults, found.get(&user));
        if !inherited.is_empty() {
            live.inherited_quotas.insert(user, inherited);
        }
    }
}

/// Asks a cluster; `None` when it does not answer in time. `restarts` says whether nodes of it have
/// to be restarted, `leaving` which brokers are to go.
async fn read(admin: &Admin, restarts: bool, leaving: &BTreeSet<i32>) -> Option<Live> {
    let live = try_to_read(admin, restarts, leaving).await;
    admin.note_answer(live.is_some());
    live
}

async fn try_to_read(admin: &Admin, restarts: bool, leaving: &BTreeSet<i32>) -> Option<Live> {
    for _ in 0..ATTEMPTS {
        let Ok(answer) = timeout(ANSWER_MAX, ask(admin, restarts, leaving)).await else {
            admin.ask_another().await;
            return None;
        };
        match answer {
            Ok(live) => {
                // A broker that is cut off from the controllers reports old problems for ever.
                if live.quorum.leader.is_none() || live.is_troubled() {
                    admin.ask_another().await;
                }
                return Some(live);
            }
            Err(error) => {
                tracing::debug!(%error, "a broker does not say how the cluster stands");
                admin.ask_another().await;
            }
        }
    }
    None
}

async fn ask(admin: &Admin, restarts: bool, leaving: &BTreeSet<i32>) -> Result<Live, Error> {
    let quorum = match timeout(QUORUM_MAX, admin.quorum()).await {
        // No controller is active: the broker says so, or waits until one is.
        Ok(Err(Error::Refused(_))) | Err(_) => Quorum::default(),
        Ok(other) => other?,
    };
    let brokers = admin.registered().await?;
    // A fenced broker cannot report its cordon to the controllers, so nobody waits for it.
    let goes = |(id, broker): &(&i32, &Broker)| leaving.contains(id) && !broker.fenced;
    let stay = brokers.iter().filter(|broker| !goes(broker)).count();
    // This question comes before the one about partitions: cordoned brokers get no replicas
    // afterwards.
    let asks = !leaving.is_empty() && quorum.leader.is_some();
    let cordoned = asks && admin.places_on_at_most(stay).await?;
    let mut partitions = admin.partitions().await?;
    if partitions.iter().any(Partition::under_replicated) {
        admin.note_moves(&mut partitions).await?;
    }
    let counts = |p: &&Partition| restarts || p.under_replicated();
    let short: BTreeSet<&str> = partitions.iter().filter(counts).map(|p| &*p.topic).collect();
    let short: Vec<String> = short.into_iter().map(str::to_owned).collect();
    let min_isr = admin.min_isr(&short).await?;
    let defaults = admin.defaults(defaults::MANAGED).await?;
    let default_quotas = admin.default_quotas().await?;
    let lacks_tls = !admin.knows_tls().await?;
    Ok(Live {
        brokers,
        partitions,
        min_isr,
        cordoned,
        defaults,
        default_quotas,
        inherited_quotas: InheritedQuotas::new(),
        quorum,
        lacks_tls,
    })
}
