//! Keeps an image from the nodes until it has passed its check.

use barnabas_crds::cluster::{EXTENSIONS_FEATURE, Extensions};

use super::previous;
use crate::cluster::history::History;
use crate::cluster::plan::http_apis::is_console_deployed;
use crate::cluster::resources::image_check::pod_name;
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::condition::Health;
use crate::reason::Reason;

/// KafkaCluster annotation with an image that needs no check.
pub(crate) const SKIP: &str = "kafka.barnabas.dev/skip-image-check";

/// An image that has not passed its check.
#[derive(Clone, Debug)]
pub(crate) struct UnverifiedImage {
    pub feature: ImageFeature,
    /// `None` while the check runs.
    pub failure: Option<String>,
}

/// The feature for which an image is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ImageFeature {
    Extensions { level: i16 },
    Console,
}

/// Whether the last admitted settings include the console.
pub(crate) fn had_console(spec: &Spec, history: &History, observed: &Observed) -> bool {
    let admitted = history.admitted(spec);
    admitted.map_or_else(|| is_console_deployed(observed), |it| it.console().is_some())
}

/// A running check holds all node settings, which may need the new image. A failed check holds only
/// the image and a new console, so that it delays no revocation.
pub(crate) fn withhold(
    spec: Spec,
    unverified: &UnverifiedImage,
    history: &History,
    observed: &Observed,
) -> (Spec, Health) {
    let mut spec =
        if had_console(&spec, history, observed) { spec } else { spec.without_console() };
    let (image, old) = (spec.image.clone(), previous::settings(&spec, history));
    let Some(cause) = &unverified.failure else {
        let message = format!("pod {} is checking image {image}", pod_name(&old));
        return (old, Health::reconciling(Reason::CheckingImage, message));
    };
    spec.image.clone_from(&old.image);
    spec.image_given = old.image_given;
    spec.image_pull_policy.clone_from(&old.image_pull_policy);
    spec.image_pull_secrets.clone_from(&old.image_pull_secrets);
    for (pool, old) in spec.pools.iter_mut().zip(&old.pools) {
        pool.own_architecture = old.own_architecture;
    }
    let skip = format!("If the check cannot run, set the annotation {SKIP} to the image ({cause})");
    if unverified.feature == ImageFeature::Console {
        let held = if spec.image == image { "spec.console" } else { "spec.image" };
        let message = format!(
            "{held} is not applied, because image {image} may lack the console: use Barnabas 0.4 \
             or later, or remove spec.console. {skip}"
        );
        return (spec, Health::stalled(Reason::ImageCheckFailed, message));
    }
    // If the brokers do not respond, this is the only sign that the level may be raised.
    spec.runs_links |= old.runs_links;
    if spec.extensions == Some(Extensions::Disabled) {
        let message = format!("image {image} is held until {EXTENSIONS_FEATURE} is 0. {skip}");
        return (spec, Health::reconciling(Reason::DisablingExtensions, message));
    }
    let release =
        if unverified.feature == (ImageFeature::Extensions { level: 1 }) { "0.4" } else { "0.5" };
    let message = format!(
        "image {image} is held, because it may lack {EXTENSIONS_FEATURE}: use Barnabas {release} \
         or later, or set spec.extensions to Disabled. {skip}"
    );
    (spec, Health::stalled(Reason::ImageCheckFailed, message))
}
