//! Decides when the nodes of an existing cluster are told of `anonymousAccess`.
//!
//! Release 0.5.0 ignores the setting and gives full access. Passing it restarts the nodes, so it
//! waits for the next image, unless the resource asks for `Limited`.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::AnonymousAccess;

use crate::cluster::plan::config_files::is_same_image;
use crate::cluster::plan::pod_change::properties;
use crate::cluster::resources::pod;
use crate::cluster::spec::{Spec, image};
use crate::cluster::state::observed::Observed;

/// Returns the setting for the pods. `previous` has the last admitted settings.
pub(super) fn access(
    resource: &KafkaCluster,
    spec: &Spec,
    previous: Option<&Spec>,
    observed: &Observed,
) -> Option<AnonymousAccess> {
    let waits = match previous.filter(|it| it.image == spec.image) {
        _ if resource.spec.anonymous_access == Some(AnonymousAccess::Limited) => false,
        Some(previous) => previous.has_mixed_listeners() && previous.anonymous_access.is_none(),
        // The return from a failed rollout must not restart the nodes that it never reached.
        None => observed.pods.values().any(|it| {
            let users = properties(&it.metadata).and_then(|it| it.get("super.users").copied());
            users.is_some_and(|it| it.ends_with(";User:ANONYMOUS"))
                && it.spec.as_ref().is_some_and(|it| {
                    image::from_pod_spec(it).is_some_and(|it| is_same_image(it, &spec.image))
                        && pod::anonymous_access(it).is_none()
                })
        }),
    };
    spec.anonymous_access.filter(|_| !waits)
}
