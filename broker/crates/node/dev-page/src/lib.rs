//! `/api/topics` and `/api/groups` of `barnabas-broker dev`: summaries for scripts, read from the
//! broker's own state without authorization. The web UI does not use them.

mod groups;
mod source;
mod topics;

use std::sync::Arc;

use barnabas_runtime::machine;

pub use crate::source::PageSource;

/// The JSON of `/api/{name}`, or `None` if there is no such summary.
pub async fn summary(node: &Arc<dyn PageSource>, name: &str) -> Option<serde_json::Result<String>> {
    Some(match name {
        "topics" => serde_json::to_string(&machine::wait_for_disk(|| topics::list(node.as_ref()))),
        "groups" => serde_json::to_string(&groups::list(node).await),
        _ => return None,
    })
}
