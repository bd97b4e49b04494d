//! The conditions of a custom resource as a table.

use kube::api::DynamicObject;

use crate::kubernetes::items;
use crate::output::Table;

pub(crate) fn conditions(object: &DynamicObject) -> Table {
    let mut conditions = Table::new(&["type", "status", "since", "reason", "message"]);
    for it in items(&object.data["status"]["conditions"]) {
        let since = it["lastTransitionTime"].clone();
        let [kind, status] = ["type", "status"].map(|field| it[field].clone());
        conditions.push([kind, status, since, it["reason"].clone(), it["message"].clone()]);
    }
    conditions
}
