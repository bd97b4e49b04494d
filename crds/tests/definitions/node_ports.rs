//! Clusters stored before the node port rules existed remain editable.

use serde_json::json;

use crate::admission::documents;
use crate::support::admission_errors;

#[test]
fn accepts_updates_of_stored_violations() {
    for manifest in [
        include_str!("../bad/listener-node-port-high.yaml"),
        include_str!("../bad/listener-node-ports-overlap.yaml"),
    ] {
        let stored = documents(manifest).pop().unwrap();
        let mut edited = stored.clone();
        edited["spec"]["image"] = json!("barnabas/broker:next");
        assert_eq!(admission_errors(&edited, None).len(), 1);
        assert_eq!(admission_errors(&edited, Some(&stored)).join("\n"), "");
    }
}
