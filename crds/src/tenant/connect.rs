//! The part of a `KafkaTenant` that allows Kafka Connect.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::connect::SECRET_PATTERN;

/// Allows KafkaConnects in the tenant's namespaces, and limits what they can run and read. The
/// namespaces can then have compacted internal topics, which storage limits do not cover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantConnect {
    /// The maximum number of workers per namespace, over all its KafkaConnects.
    #[schemars(range(min = 1, max = 1000))]
    pub max_replicas: i32,

    /// The allowed plugin and worker images. A trailing `*` after `/`, `:` or `@` marks a prefix,
    /// and `*` alone allows all. The operator's default worker image is always allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 512), regex(pattern = r"^([*]|[^\s*]+([/:@][*])?)$"))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub images: Vec<String>,

    /// The Secrets of its namespace that a KafkaConnect may list in `secrets` and
    /// `imagePullSecrets`. A trailing `*` marks a prefix. By default, none are allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 253), regex(pattern = SECRET_PATTERN))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub secrets: Vec<String>,
}
