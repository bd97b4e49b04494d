//! Compares the spec with the config files and the cluster-wide dynamic configs. No I/O.
//!
//! The operator keeps a cluster-wide value only while some config file differs from the spec. If
//! the spec no longer has the config, that value is the default.

use barnabas_crds::config::dynamic::{BACKUP_RETENTION, NAMES, effective_value};
use barnabas_metadata::config::LOG_DURABLE_ACKS;

use crate::cluster::plan::config_files;
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::ClusterState;
use crate::cluster::state::config_ledger::{ConfigLedger, LedgerEntry};
use crate::cluster::target::Target;
use crate::cluster::target::defaults::MIN_ISR;
use crate::kafka::{ConfigChange, Configs};

/// Configs that change together, because a mix of old and new values could delete records.
const RETENTION: [&str; 3] = ["log.cleanup.policy", "log.retention.bytes", "log.retention.ms"];

/// The difference between the cluster-wide configs and the spec.
#[derive(Debug, Default)]
pub(super) struct ConfigDiff {
    /// The configs to set or delete.
    pub change: ConfigChange,
    /// The new values of those configs in `change` whose effective value changes.
    pub values: Configs,
    /// Configs to drop from the ledger, because a user has overwritten them.
    pub released: Vec<&'static str>,
}

impl ConfigDiff {
    pub(super) fn new(target: &Target, state: &ClusterState, ledger: &ConfigLedger) -> Self {
        let diff = Self::compute(target, state, ledger, &[]);
        if RETENTION.iter().any(|name| diff.values.contains_key(*name)) {
            return Self::compute(target, state, ledger, &RETENTION);
        }
        diff
    }

    /// The `immediate` configs do not wait for a pending restart.
    fn compute(
        target: &Target,
        state: &ClusterState,
        ledger: &ConfigLedger,
        immediate: &[&str],
    ) -> Self {
        let templates = config_files::in_templates(target, &state.observed);
        let pods = config_files::in_pods(&state.observed);
        let mut diff = Self::default();
        for (name, requested) in managed(target, state) {
            let Some(desired) = effective_value(name, requested) else { continue };
            let (specified, entry) = (requested.get(name), ledger.cluster.get(name));
            let recorded = entry.and_then(LedgerEntry::value);
            let current = state.live.as_ref().map_or(recorded, |live| live.defaults.get(name));

            let differs = |file: &Configs| effective_value(name, file).as_ref() != Some(&desired);
            let is_edited = |file: &Configs| file.get(name) != specified && differs(file);
            let is_needed = if entry.is_some() || immediate.contains(&name) {
                templates.iter().chain(&pods).any(differs)
            } else {
                // A pending restart delivers the value, unless a dynamic config shadows it.
                templates.iter().any(is_edited) || current.is_some() && pods.iter().any(is_edited)
            };

            let is_manual =
                current.is_some() && current != recorded && entry != Some(&LedgerEntry::Pending);
            let may_replace =
                specified.is_some() && (entry.is_some() || target.gate != RolloutGate::Rollback);
            if is_manual && !may_replace {
                diff.released.extend((entry.is_some() && !is_needed).then_some(name));
                continue;
            }
            let is_applied = current == Some(&desired) && current == recorded;
            let is_done = if is_needed { is_applied } else { entry.is_none() };
            if is_done || is_needed && config_files::is_set_by_pool(target, name) {
                continue;
            }
            diff.change.insert(name.to_owned(), is_needed.then(|| desired.clone()));
            if current.map_or(is_needed, |current| *current != desired) {
                diff.values.insert(name.to_owned(), desired);
            }
        }
        diff
    }
}

/// The names to compare, each with the configs that have its requested value.
fn managed<'a>(target: &'a Target, state: &ClusterState) -> Vec<(&'static str, &'a Configs)> {
    // A rejection would hold back all other configs. Every release accepts the deletion.
    let awaits_upgrade = target.config.get(LOG_DURABLE_ACKS).is_some_and(|it| it != "true")
        && !state.live.as_ref().is_some_and(|live| live.accepts_durability_default);
    let is_skipped = |name: &str| name == MIN_ISR || (awaits_upgrade && name == LOG_DURABLE_ACKS);
    let names = NAMES.iter().filter(|name| !is_skipped(name));
    let mut all: Vec<_> = names.map(|name| (*name, &target.config)).collect();
    if let Some(retention) = &target.backup_retention {
        all.extend(BACKUP_RETENTION.map(|name| (name, retention)));
    }
    all
}
