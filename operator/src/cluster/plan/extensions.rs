//! Lowers `barnabas.extensions.version` for a return to Apache Kafka. No I/O.
//!
//! The user worker and the link worker raise it with the first tenant or link.

use barnabas_crds::cluster::{EXTENSIONS_FEATURE, Extensions};

use super::step::{AdminRequest, PlanStep};
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::kafka::OwnLevels;
use crate::reason::Reason;

/// Lowers the level once the workers have deleted the tenants and the links.
#[must_use]
pub(crate) fn step(target: &Target, live: Option<&KafkaState>) -> Option<PlanStep> {
    let is_due = pending(target, live)?.obstacle.is_none();
    is_due.then_some(PlanStep::Kafka(AdminRequest::DisableExtensions))
}

/// Adds a pending request to `health`.
#[must_use]
pub(crate) fn explain(health: Health, target: &Target, live: Option<&KafkaState>) -> Health {
    let Some(levels) = pending(target, live) else { return health };
    let cause = levels.obstacle.as_ref().map_or_default(|it| format!(" ({it})"));
    let message = format!(
        "lowering {EXTENSIONS_FEATURE} once no tenant or cluster link is left: if this lasts, see \
         the KafkaTenants' warnings and `barnabas link list`, and remove other tenants with \
         `barnabas tenant delete`{cause}"
    );
    health.or_reconciling(Reason::DisablingExtensions, message)
}

/// Builds `status.extensions`.
#[must_use]
pub(crate) fn status(target: &Target, levels: &OwnLevels) -> Extensions {
    let is_off = target.disables_extensions && levels.extensions == 0;
    if is_off { Extensions::Disabled } else { Extensions::Enabled }
}

fn pending<'a>(target: &Target, live: Option<&'a KafkaState>) -> Option<&'a OwnLevels> {
    live?.own_levels.as_ref().filter(|it| target.disables_extensions && it.extensions > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::cluster;
    use crate::cluster::plan::roll::tests::healthy;
    use crate::cluster::resources::build;

    #[test]
    fn lowers_level_only_on_request_and_without_restart() {
        use Extensions::{Disabled, Enabled};
        for (requested, extensions, obstacle, is_lowered, shown) in [
            (None, 0, None, false, Enabled),
            (None, 2, None, false, Enabled),
            (Some(Enabled), 0, None, false, Enabled),
            (Some(Disabled), 2, Some("tenants exist"), false, Enabled),
            (Some(Disabled), 2, None, true, Enabled),
            (Some(Disabled), 0, None, false, Disabled),
        ] {
            let target = cluster(|raw| raw.spec.extensions = requested);
            assert_eq!(build(&target), build(&cluster(|_| {})));
            let levels = OwnLevels { format: 1, extensions, obstacle: obstacle.map(str::to_owned) };
            assert_eq!(status(&target, &levels), shown);
            let live = KafkaState { own_levels: Some(levels), ..healthy() };
            assert_eq!(step(&target, Some(&live)).is_some(), is_lowered);
            let health = explain(Health::ready(Reason::BrokersReady, ""), &target, Some(&live));
            assert_eq!(health.reconciling.is_some(), is_lowered || obstacle.is_some());
        }
    }
}
