//! Keeps bucket settings from the nodes until they have passed their check.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::RestorePhase;

use crate::cluster::history::History;
use crate::cluster::plan::config_files::is_same_image;
use crate::cluster::spec::{Spec, image};
use crate::cluster::state::observed::Observed;

pub(crate) fn phase(cluster: &KafkaCluster) -> RestorePhase {
    let restore = cluster.status.as_ref().and_then(|status| status.restore.as_ref());
    restore.map_or_default(|restore| restore.phase)
}

/// Keeps an edit of only the backups' retention out of the pods. Dynamic configs deliver it.
/// The config files catch up when other bucket settings or the image change.
pub(super) fn keep_retention(mut spec: Spec, history: &History, observed: &Observed) -> Spec {
    let Some((new, old)) = spec.bucket.as_deref().zip(history.checked_bucket(&spec)) else {
        return spec;
    };
    let pods = observed.pods.values().filter_map(|pod| pod.spec.as_ref());
    let is_kept = pods.filter_map(image::from_pod_spec).all(|it| is_same_image(it, &spec.image))
        && new.source == old.source
        && new.storage.without_retention() == old.storage.without_retention();
    spec.backup_retention = Some(new.retention());
    if let Some(bucket) = spec.bucket.as_mut().filter(|_| is_kept) {
        bucket.storage.clone_from(&old.storage);
    }
    spec
}

/// Returns `spec` with the bucket settings that the nodes get.
pub(crate) fn select(
    mut spec: Spec,
    history: &History,
    is_pending: bool,
    phase: RestorePhase,
) -> Spec {
    let checked = history.checked_bucket(&spec);
    // Once replicas are placed, scaling must not change the configs.
    let placed = checked.filter(|_| phase > RestorePhase::Restoring);
    let restore_brokers = placed.map_or_else(|| spec.brokers(), |it| it.restore_brokers);
    if is_pending {
        spec.account_annotations = spec.annotations_with(checked);
        spec.bucket = checked.cloned().map(Box::new);
    } else if let Some((new, old)) = spec.bucket.as_mut().zip(checked)
        && new.has_same_spec(old)
    {
        new.retains_while_disabled = old.retains_while_disabled;
    }
    if let Some(bucket) = spec.bucket.as_mut().filter(|it| it.source.is_some()) {
        bucket.restore_brokers = restore_brokers;
    }
    spec
}
