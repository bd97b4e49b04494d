//! Keeps bucket settings from the nodes until they have passed their check.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::RestorePhase;
use barnabas_crds::config::dynamic::{has_dynamic_retention, tag_version};

use crate::cluster::history::History;
use crate::cluster::plan::config_files::is_same_image;
use crate::cluster::spec::bucket::BackupRetention;
use crate::cluster::spec::{Spec, image};
use crate::cluster::state::observed::Observed;

pub(crate) fn phase(cluster: &KafkaCluster) -> RestorePhase {
    let restore = cluster.status.as_ref().and_then(|status| status.restore.as_ref());
    restore.map_or_default(|restore| restore.phase)
}

/// Keeps an edit of only the backups' retention out of the pods, if dynamic configs can deliver it.
/// The config files catch up when other bucket settings or the image change.
pub(super) fn keep_retention(mut spec: Spec, history: &History, observed: &Observed) -> Spec {
    let Some((new, old)) = spec.bucket.as_deref().zip(history.checked_bucket(&spec)) else {
        return spec;
    };
    let pods = observed.pods.values().filter_map(|pod| pod.spec.as_ref());
    let is_dynamic =
        has_dynamic_retention(Some(&*spec.image).filter(|it| spec.image_given || is_earlier(it)))
            && pods.filter_map(image::from_pod_spec).all(|it| is_same_image(it, &spec.image));
    let is_kept = is_dynamic
        && new.source == old.source
        && new.storage.without_retention() == old.storage.without_retention();
    let configs = new.retention();
    spec.backup_retention = Some(Box::new(BackupRetention { configs, is_dynamic }));
    if let Some(bucket) = spec.bucket.as_mut().filter(|_| is_kept) {
        bucket.storage.clone_from(&old.storage);
    }
    spec
}

/// Whether the tag names an earlier release, as when the chart's `brokerImage` is pinned.
fn is_earlier(image: &str) -> bool {
    tag_version(image).is_some_and(|it| Some(it) < tag_version(crate::BROKER_IMAGE))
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
