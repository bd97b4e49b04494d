//! Looks up the namespaces that KafkaTenants name, for status reporting only.
//!
//! Grants do not use this cache: labels cached before a namespace has resources would delay the
//! effect of a new label.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_crds::tenant::NamespaceSelector;
use k8s_openapi::api::core::v1::Namespace;
use kube::Client;
use kube::api::Api;
use tokio::time::Instant;

use super::namespace_cache::{NamespaceInfo, is_namespace_name};
use crate::event::error_text;

/// Refresh interval of a cached namespace.
const READ_EVERY: Duration = Duration::from_secs(30);

/// Recently read namespaces.
#[derive(Debug, Default)]
pub(super) struct Namespaces(BTreeMap<String, Read>);

#[derive(Debug)]
struct Read {
    /// None if it could not be read, and `Some(None)` if it does not exist.
    found: Option<Option<NamespaceInfo>>,
    at: Instant,
}

impl Namespaces {
    /// Whether the namespace that a selector names is known not to exist, or to lack a label.
    pub(super) async fn is_missing(
        &mut self,
        client: &Client,
        selector: &NamespaceSelector,
    ) -> bool {
        let Some(name) = selector.namespace() else { return false };
        let found = self.get(client, name).await;
        found.is_some_and(|info| info.is_none_or(|info| !selector.selects(&info.labels)))
    }

    /// A namespace, or `Some(None)` if it does not exist. None if it cannot be read.
    pub(super) async fn get(
        &mut self,
        client: &Client,
        name: &str,
    ) -> Option<Option<NamespaceInfo>> {
        let is_fresh = |read: &Read| read.at.elapsed() < READ_EVERY;
        let read = match self.0.remove(name).filter(is_fresh) {
            Some(read) => read,
            None => {
                self.0.retain(|_, read| is_fresh(read));
                Read { found: find(client, name).await, at: Instant::now() }
            }
        };
        let found = read.found.clone();
        self.0.insert(name.to_owned(), read);
        found
    }
}

async fn find(client: &Client, name: &str) -> Option<Option<NamespaceInfo>> {
    // A selector value need not be a valid namespace name.
    if !is_namespace_name(name) {
        return Some(None);
    }
    let api: Api<Namespace> = Api::all(client.clone());
    match api.get_opt(name).await {
        Ok(found) => Some(found.map(NamespaceInfo::from)),
        Err(error) => {
            let error = error_text(&error);
            tracing::debug!(namespace = name, error, "failed to get namespace");
            None
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake::FakeApi;
    use crate::fake::http::failure;

    /// A fake API server with the namespaces `shop` and `dev-shop`. It denies access to `secret`
    /// and `secret-shop`.
    pub(crate) fn api_server() -> Client {
        let api = FakeApi::default();
        api.set_hook(|request| {
            Some(match request.name.as_deref() {
                Some(name @ ("shop" | "dev-shop")) => {
                    let labels = json!({"kubernetes.io/metadata.name": name, "team": "shop"});
                    Ok(json!({"metadata": {"name": name, "labels": labels}}))
                }
                Some("secret" | "secret-shop") => Err(failure(403, "forbidden")),
                _ => Err(failure(404, "not found")),
            })
        });
        api.client()
    }

    #[tokio::test]
    async fn reports_namespace_missing_only_after_lookup() {
        let (client, mut namespaces) = (api_server(), Namespaces::default());
        let name = "kubernetes.io/metadata.name";
        for (labels, expected) in [
            (json!({name: "shop"}), false),
            (json!({name: "shop", "team": "shop"}), false),
            (json!({name: "shop", "team": "other"}), true),
            (json!({name: "shpo"}), true),
            (json!({name: "secret"}), false),
            (json!({"team": "other"}), false),
        ] {
            let selector = serde_json::from_value(json!({"matchLabels": labels})).unwrap();
            assert_eq!(namespaces.is_missing(&client, &selector).await, expected, "{labels}");
        }
    }
}
