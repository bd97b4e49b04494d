//! The evictions that a cluster's PodDisruptionBudget allows. No I/O.

use std::collections::BTreeSet;

use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

/// Label that Kubernetes puts on the pods of a StatefulSet.
pub(crate) const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
/// The `unhealthyPodEvictionPolicy` under which the budget protects no unready pod.
pub(crate) const ALWAYS_ALLOW: &str = "AlwaysAllow";

/// The default allows no eviction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Budget {
    /// Whether any one pod may be evicted while all others are ready.
    pub is_open: bool,
    /// The pods that the selector leaves out, which may all be evicted.
    pub exempt: BTreeSet<String>,
    /// Whether all unready pods may be evicted.
    pub exempts_unready: bool,
}

impl Budget {
    /// The budget of a single node, which must always be evictable.
    pub(crate) const UNRESTRICTED: Self =
        Self { is_open: true, exempt: BTreeSet::new(), exempts_unready: true };

    pub(crate) fn of(object: &PodDisruptionBudget) -> Self {
        let Some(spec) = &object.spec else { return Self::default() };
        let terms = spec.selector.iter().flat_map(|it| it.match_expressions.iter().flatten());
        let exclusions = terms.filter(|it| it.key == POD_NAME && it.operator == "NotIn");
        Self {
            is_open: spec.max_unavailable != Some(IntOrString::Int(0)),
            exempt: exclusions.flat_map(|it| it.values.iter().flatten().cloned()).collect(),
            exempts_unready: spec.unhealthy_pod_eviction_policy.as_deref() == Some(ALWAYS_ALLOW),
        }
    }
}
