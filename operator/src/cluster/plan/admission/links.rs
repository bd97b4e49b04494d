//! Decides whether brokers mount the credentials of cluster links.
//!
//! Release 0.5.0 mounted them only on request. Adding the volume restarts the brokers, so it waits
//! for the first link or the next image.

use crate::cluster::plan::config_files::is_same_image;
use crate::cluster::resources::{labels, pod};
use crate::cluster::spec::{Spec, image};
use crate::cluster::state::observed::Observed;

/// `previous` has the last admitted settings.
pub(super) fn are_mounted(spec: &Spec, previous: Option<&Spec>, observed: &Observed) -> bool {
    if observed.has_links && !spec.disables_extensions {
        return true;
    }
    if let Some(previous) = previous.filter(|it| it.image == spec.image) {
        return previous.runs_links;
    }
    // The return from a failed rollout must not restart the brokers that it never reached.
    !observed.pods.values().any(|it| {
        let image = it.spec.as_ref().and_then(image::from_pod_spec);
        it.metadata.labels.iter().flatten().any(|it| it.0 == labels::BROKER && it.1 == "true")
            && image.is_some_and(|it| is_same_image(it, &spec.image))
            && !pod::runs_links(it)
    })
}
