//! The PodDisruptionBudget of a cluster.

use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::labels;
use crate::cluster::disruption_budget::{ALWAYS_ALLOW, Budget, POD_NAME};
use crate::cluster::spec::Spec;

/// Selects every pod that is not exempt, so that a new pod is protected from its start.
///
/// There is only one budget, with the fields that every release writes. After a rollback, the
/// earlier operator then replaces all of it, whereas a second budget would fail every eviction.
pub(crate) fn build(spec: &Spec, budget: &Budget) -> PodDisruptionBudget {
    let exclusion = (!budget.exempt.is_empty()).then(|| LabelSelectorRequirement {
        key: POD_NAME.to_owned(),
        operator: "NotIn".to_owned(),
        values: Some(budget.exempt.iter().cloned().collect()),
    });
    let match_expressions = exclusion.map(|it| vec![it]);
    let policy = if budget.exempts_unready { ALWAYS_ALLOW } else { "IfHealthyBudget" };
    PodDisruptionBudget {
        metadata: super::metadata(spec, &spec.name, None),
        spec: Some(PodDisruptionBudgetSpec {
            max_unavailable: Some(IntOrString::Int(budget.is_open.into())),
            selector: Some(LabelSelector { match_expressions, ..labels::selector(spec, None) }),
            unhealthy_pod_eviction_policy: Some(policy.to_owned()),
            ..PodDisruptionBudgetSpec::default()
        }),
        ..PodDisruptionBudget::default()
    }
}
