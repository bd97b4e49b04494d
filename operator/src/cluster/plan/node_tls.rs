//! Detects nodes that an earlier release left without mutual TLS. No I/O.
//!
//! Such nodes cannot connect to one that requires TLS, so no pod may change until all have stopped.

use kube::ResourceExt;

use crate::cluster::resources::pod::CONFIG;
use crate::cluster::resources::{TlsStage, stage_of};
use crate::cluster::state::observed::Observed;
use crate::condition::Health;
use crate::reason::Reason;

/// The stages of the pods that are least and most advanced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeTls {
    lowest: TlsStage,
    highest: TlsStage,
}

impl NodeTls {
    pub(crate) fn of(observed: &Observed) -> Self {
        let configs = observed.pods.values().filter_map(|pod| pod.annotations().get(CONFIG));
        let stages = configs.map(|config| stage_of(config));
        Self {
            lowest: stages.clone().min().unwrap_or(TlsStage::TlsOnly),
            highest: stages.max().unwrap_or(TlsStage::TlsOnly),
        }
    }

    pub(crate) fn needs_certificates(self) -> bool {
        self.highest > TlsStage::Plaintext
    }

    /// Whether the operator can connect to every node with TLS.
    pub(crate) fn is_accepted(self) -> bool {
        self.lowest > TlsStage::Plaintext
    }

    /// Why no pod may change, if so.
    pub(crate) fn problem(self) -> Option<Health> {
        let message = "the nodes accept plaintext from each other, so no edit is applied. Stop \
            them once with spec.hibernate, which spec.maintenance must not hold. Or let the \
            operator of 0.5.0 switch them to TLS, without the annotation plaintext-nodes";
        (self.lowest < TlsStage::TlsOnly).then(|| Health::stalled(Reason::PlaintextNodes, message))
    }
}

/// Whether there are nodes, and all of them mount certificates.
pub(crate) fn have_certificates(observed: &Observed) -> bool {
    let templates = observed.stateful_sets.values().filter_map(|set| {
        set.spec.as_ref()?.template.metadata.as_ref()?.annotations.as_ref()?.get(CONFIG)
    });
    let pods = observed.pods.values().filter_map(|pod| pod.annotations().get(CONFIG));
    pods.chain(templates).map(|config| stage_of(config)).min() > Some(TlsStage::Plaintext)
}
