//! Keeps a listener's last addresses while its new ones are wrong or cannot be checked.
//!
//! An ordinary rolling update stops at such addresses, but revocations, repairs and rollbacks do
//! not, and neither does an evicted pod.

use barnabas_crds::cluster::{ActionType, Listener, ListenerType};

use super::previous::has_same_addresses;
use crate::cluster::history::History;
use crate::cluster::plan::desired::desired_state;
use crate::cluster::plan::schedule::action;
use crate::cluster::plan::{addresses, revocation, scale};
use crate::cluster::resources::endpoints;
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::state::holds::{Held, Hold};
use crate::cluster::target::Target;
use crate::condition::Health;

/// Returns the spec to apply instead of `spec`, and the hold. `None` admits it.
pub(super) fn withhold(
    spec: &Spec,
    history: &History,
    state: &ClusterState,
) -> Option<(Spec, Hold)> {
    let (admitted, observed) = (history.admitted(spec)?, &state.observed);
    let (mut kept, mut moved) = (spec.clone(), Vec::new());
    for (listener, new) in kept.listeners.iter_mut().zip(&spec.listeners) {
        let old = admitted.listeners.iter().find(|it| it.name == new.name);
        // An internal listener has valid addresses, and must not stay exposed.
        let is_external = new.effective_type() != ListenerType::Internal;
        if let Some(old) = old.filter(|old| is_external && !has_same_addresses(old, new)) {
            *listener = with_addresses_of(old, new);
            moved.push(new);
        }
    }
    if moved.is_empty() {
        return None;
    }
    let mut requested = Target::draft(spec, &state.remembered);
    // Brokers that left the spec serve clients until they are empty.
    for pool in &mut requested.pools {
        scale::keep(pool, observed);
    }
    if let Some((reason, message)) = addresses::error(&requested, observed) {
        let message = format!("{message}. Until then, the listeners keep their previous addresses");
        return Some((kept, Hold::problem(Held::Addresses, Health::stalled(reason, message))));
    }
    // The address of a load balancer is known only once its broker has restarted.
    let mut all = moved.into_iter().flat_map(|it| endpoints::of_listener(&requested, it));
    let is_unknown = all.any(|it| addresses::is_pending(&requested, it, observed));
    if !is_unknown || !revocation::is_requested(&desired_state(&kept, state).ok()?.target, observed)
    {
        return None;
    }
    let brokers = spec.nodes().filter(|(_, pool)| pool.broker).map(|(id, _)| id);
    let restart = action(ActionType::Restart, "its addresses change after the revocation", brokers);
    Some((kept, Hold::waiting(Held::Addresses, vec![restart])))
}

fn with_addresses_of(old: &Listener, new: &Listener) -> Listener {
    let new = new.clone();
    if old.type_ == new.type_ {
        let Listener { host, advertised_host, advertised_port, .. } = old.clone();
        return Listener { host, advertised_host, advertised_port, ..new };
    }
    // The other fields are specific to the type.
    let Listener { port, tls, certificate, authentication, network_policy, .. } = new;
    Listener { port, tls, certificate, authentication, network_policy, ..old.clone() }
}
