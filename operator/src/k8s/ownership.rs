//! Determines whether a custom resource owns a Kubernetes object. No I/O.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};

/// Label selector for all objects that the operator creates.
pub(crate) const MANAGED: &str = "app.kubernetes.io/managed-by=barnabas-operator";

/// A custom resource that owns objects.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Owner<'a> {
    /// The label that holds `name` on owned objects. Each kind of owner needs its own label.
    pub label: &'a str,
    pub name: &'a str,
    pub uid: Option<&'a str>,
}

impl Owner<'_> {
    /// Whether `object` references this owner, or is an orphan with its labels. Orphans result
    /// from a restore or a non-cascading delete, and are taken over.
    #[must_use]
    pub(crate) fn owns(self, object: &ObjectMeta) -> bool {
        let owners = object.owner_references.as_deref().unwrap_or_default();
        if owners.iter().any(|owner| Some(owner.uid.as_str()) == self.uid) {
            return true;
        }
        let has_label = |label: &str, value: &str| {
            object
                .labels
                .as_ref()
                .and_then(|labels| labels.get(label))
                .is_some_and(|actual| actual == value)
        };
        let managed =
            MANAGED.split_once('=').is_some_and(|(label, manager)| has_label(label, manager));
        controller_of(object).is_none() && managed && has_label(self.label, self.name)
    }
}

/// The owner reference of an object's managing controller.
#[must_use]
pub(crate) fn controller_of(object: &ObjectMeta) -> Option<&OwnerReference> {
    object.owner_references.iter().flatten().find(|owner| owner.controller == Some(true))
}
