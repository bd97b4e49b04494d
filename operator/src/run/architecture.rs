//! Finds the CPU architecture of the operator's node. It differs from the binary's under emulation,
//! such as an amd64 image on Apple silicon.

use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use kube::{Api, Client};

use crate::cluster::ARCHITECTURE;
use crate::k8s::api_server::within;

/// The kernel's architecture, since Linux 6.1. Emulators translate `uname`, but not this file.
const KERNEL_FILE: &str = "/proc/sys/kernel/arch";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the Node's architecture label. A namespace-scoped operator may not read Nodes, and falls
/// back to the architecture of the kernel, then of the binary.
pub(super) async fn detect(client: &Client, node: Option<&str>) -> String {
    label(client, node).await.unwrap_or_else(|| {
        let kernel = std::fs::read_to_string(KERNEL_FILE);
        kubernetes_name(kernel.as_deref().unwrap_or(std::env::consts::ARCH)).to_owned()
    })
}

async fn label(client: &Client, node: Option<&str>) -> Option<String> {
    let nodes: Api<Node> = Api::all(client.clone());
    let node = within(REQUEST_TIMEOUT, nodes.get_metadata(node?)).await;
    let node = node.inspect_err(|error| tracing::debug!(%error, "cannot read the operator's Node"));
    node.ok()?.metadata.labels?.remove(ARCHITECTURE)
}

fn kubernetes_name(architecture: &str) -> &str {
    match architecture.trim() {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake::FakeApi;

    #[tokio::test]
    async fn prefers_node_label_to_local_architecture() {
        let api = FakeApi::default();
        let node = json!({"metadata": {"labels": {ARCHITECTURE: "s390x"}}});
        api.put("nodes", ("", "readable"), node);
        let client = api.client();
        assert_eq!(detect(&client, Some("readable")).await, "s390x");
        for node in [Some("unreadable"), None] {
            assert!(["amd64", "arm64"].contains(&detect(&client, node).await.as_str()));
        }
        assert_eq!(kubernetes_name("aarch64\n"), "arm64");
    }
}
