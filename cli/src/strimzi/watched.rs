//! The namespaces in which Strimzi's Entity Operator looks for topics and users. No I/O.

use std::collections::BTreeMap;

use serde_json::Value;

use super::object::{Notes, Object};
use crate::error::{Error, Result};

const FIELDS: [(&str, &str); 2] = [
    ("KafkaTopic", "/spec/entityOperator/topicOperator/watchedNamespace"),
    ("KafkaUser", "/spec/entityOperator/userOperator/watchedNamespace"),
];

/// Another namespace than its own in which a Kafka has its resources of one kind.
pub(crate) struct Watch {
    pub cluster: String,
    pub kind: &'static str,
    pub namespace: String,
    /// The Kafka's field that names the namespace.
    pub path: &'static str,
}

impl Watch {
    /// Whether `object` has the watched kind and the label of the cluster.
    pub(super) fn selects(&self, object: &Object) -> bool {
        object.kind == self.kind && object.cluster == self.cluster
    }
}

/// Returns the watches of a resource. Only a Kafka has any.
pub(crate) fn watches(resource: &Value) -> Vec<Watch> {
    let metadata = &resource["metadata"];
    let watch = |(kind, path): (&'static str, &'static str)| {
        let namespace = resource.pointer(path)?.as_str()?.to_owned();
        let cluster = metadata["name"].as_str()?.to_owned();
        let is_other = !namespace.is_empty() && metadata["namespace"] != namespace;
        is_other.then_some(Watch { cluster, kind, namespace, path })
    };
    FIELDS.into_iter().filter_map(watch).collect()
}

/// Makes watched resources count as those of their Kafka's namespace, and removes those that
/// Strimzi ignores. Converting such a user would grant access that it never had.
pub(super) fn gather(watches: &[Watch], all: &mut Vec<Object>, notes: &mut Notes) -> Result<()> {
    for watch in watches {
        let Watch { cluster, kind, namespace, .. } = watch;
        let is_elsewhere = |it: &Object| !it.namespace.is_empty() && it.namespace != *namespace;
        for ignored in all.extract_if(.., |it| watch.selects(it) && is_elsewhere(it)) {
            let text = format!("left out: its Kafka watches only the namespace {namespace}");
            notes.add(kind, &ignored.name, &text);
        }
        let mut outcome = "are missing: the input has none";
        for object in all.iter_mut().filter(|it| watch.selects(it)) {
            object.namespace.clear();
            outcome = "move to the namespace of the new cluster";
        }
        notes.add("Kafka", cluster, &format!("its {kind}s in the namespace {namespace} {outcome}"));
    }
    let mut clusters = BTreeMap::new();
    for it in all.iter().filter(|it| watches.iter().any(|watch| watch.kind == it.kind)) {
        if clusters.insert((&it.kind, &it.name), &it.cluster).is_some_and(|old| *old != it.cluster)
        {
            let text = "import one cluster at a time with -f: several have a";
            return Err(Error::Usage(format!("{text} {} named {}", it.kind, it.name)));
        }
    }
    Ok(())
}
