//! What is known of a cluster in a pass.

use super::drain::Placements;
use super::live::Live;
use super::observed::Observed;

/// What is known of a cluster in a pass.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    /// What it has in Kubernetes.
    pub observed: Observed,
    /// What its brokers say, if they answer.
    pub live: Option<Live>,
    /// Whether open nodes have to stay as they are, since they cannot get certificates.
    pub uncertified: bool,
    /// Where its topics may be, if replicas have to leave a drained broker.
    pub placements: Placements,
    /// Whether a roll was going on when the last pass ended.
    pub rolling: bool,
}
