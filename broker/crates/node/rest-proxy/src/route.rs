//! Maps methods and paths to operations.

use barnabas_http_api::{ApiError, ApiResponse, header};

/// The path below an instance at which another broker reports on a delivery.
pub(crate) const DELIVERY: &str = "delivery";
const METHODS: [&str; 3] = ["GET", "POST", "DELETE"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route<'a> {
    Root,
    Brokers,
    Topics,
    Topic(&'a str),
    Partitions(&'a str),
    Partition(&'a str, i32),
    Offsets(&'a str, i32),
    Read(&'a str, i32),
    Produce(&'a str, Option<i32>),
    Clusters,
    Cluster(&'a str),
    ProduceStream { cluster: &'a str, topic: &'a str },
    ProduceBatch { cluster: &'a str, topic: &'a str },
    CreateInstance { group: &'a str },
    Instance { group: &'a str, name: &'a str, action: Action },
}

/// An operation on a consumer instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Delete,
    Subscribe,
    Subscription,
    Unsubscribe,
    Assign,
    Assignment,
    Poll,
    Commit,
    Committed,
    Seek,
    SeekToBeginning,
    SeekToEnd,
    /// Only between brokers.
    ConfirmDelivery,
    /// Only between brokers.
    RevertDelivery,
    /// Only between brokers.
    CompleteDelivery,
}

impl<'a> Route<'a> {
    pub(crate) fn find(method: &str, path: &[&'a str], is_forwarded: bool) -> Option<Self> {
        Some(match (method, path) {
            ("GET", []) => Self::Root,
            ("GET", ["brokers"]) => Self::Brokers,
            ("GET", ["topics"]) => Self::Topics,
            ("GET", ["topics", topic]) => Self::Topic(topic),
            ("POST", ["topics", topic]) => Self::Produce(topic, None),
            ("GET", ["topics", topic, "partitions"]) => Self::Partitions(topic),
            (_, ["topics", topic, "partitions", index, rest @ ..]) => {
                let index = index.parse().ok()?;
                match (method, rest) {
                    ("GET", []) => Self::Partition(topic, index),
                    ("POST", []) => Self::Produce(topic, Some(index)),
                    ("GET", ["offsets"]) => Self::Offsets(topic, index),
                    ("GET", ["records"]) => Self::Read(topic, index),
                    _ => return None,
                }
            }
            ("GET", ["v3", "clusters"]) => Self::Clusters,
            ("GET", ["v3", "clusters", cluster]) => Self::Cluster(cluster),
            ("POST", ["v3", "clusters", cluster, "topics", topic, "records"]) => {
                Self::ProduceStream { cluster, topic }
            }
            ("POST", ["v3", "clusters", cluster, "topics", topic, "records:batch"]) => {
                Self::ProduceBatch { cluster, topic }
            }
            ("POST", ["consumers", group]) => Self::CreateInstance { group },
            (_, ["consumers", group, "instances", name, rest @ ..]) => {
                Self::Instance { group, name, action: Action::find(method, rest, is_forwarded)? }
            }
            _ => return None,
        })
    }
}

impl Action {
    fn find(method: &str, path: &[&str], is_forwarded: bool) -> Option<Self> {
        Some(match (method, path) {
            ("DELETE", []) => Self::Delete,
            ("POST", ["subscription"]) => Self::Subscribe,
            ("GET", ["subscription"]) => Self::Subscription,
            ("DELETE", ["subscription"]) => Self::Unsubscribe,
            ("POST", ["assignments"]) => Self::Assign,
            ("GET", ["assignments"]) => Self::Assignment,
            ("GET", ["records"]) => Self::Poll,
            ("POST", ["offsets"]) => Self::Commit,
            ("GET", ["offsets"]) => Self::Committed,
            ("POST", ["positions"]) => Self::Seek,
            ("POST", ["positions", "beginning"]) => Self::SeekToBeginning,
            ("POST", ["positions", "end"]) => Self::SeekToEnd,
            ("POST", [DELIVERY]) if is_forwarded => Self::ConfirmDelivery,
            ("PUT", [DELIVERY]) if is_forwarded => Self::CompleteDelivery,
            ("DELETE", [DELIVERY]) if is_forwarded => Self::RevertDelivery,
            _ => return None,
        })
    }
}

/// Responds with 405 if the path supports other methods, and with 404 otherwise.
pub(crate) fn unmatched(path: &[&str]) -> ApiResponse {
    let allowed = METHODS.into_iter().filter(|method| Route::find(method, path, false).is_some());
    let allowed = allowed.collect::<Vec<_>>().join(", ");
    match header::HeaderValue::from_str(&allowed) {
        Ok(value) if !value.is_empty() => {
            let error = ApiError::new(405, format!("This path supports only {allowed}."));
            ApiResponse::from(error).with_header(header::ALLOW, value)
        }
        _ => ApiError::new(404, "Unknown path. /openapi.json lists all paths.").into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openapi_document_lists_the_methods_of_each_path() {
        let document: serde_json::Value =
            serde_json::from_str(include_str!("../openapi.json")).unwrap();
        for (path, item) in document["paths"].as_object().unwrap() {
            let path = path.replace("{partition}", "0");
            let segments: Vec<_> = path[1..].split_terminator('/').collect();
            for method in METHODS {
                let is_served = Route::find(method, &segments, false).is_some();
                assert_eq!(item.get(method.to_lowercase()).is_some(), is_served, "{method} {path}");
            }
        }
    }

    #[test]
    fn clients_cannot_confirm_deliveries() {
        let path = ["consumers", "g", "instances", "i", DELIVERY];
        assert!(Route::find("POST", &path, true).is_some());
        assert_eq!(Route::find("POST", &path, false), None);
        assert_eq!(unmatched(&path).status, 404);
        assert_eq!(unmatched(&path[..4]).headers[header::ALLOW], "DELETE");
    }
}
