//! `KafkaClusterLink`: copies topics and group offsets from another cluster, at the same offsets.

mod source;
mod status;

pub use source::{LinkSource, SourceOauth};
pub use status::{CutoverSummary, KafkaClusterLinkStatus, LinkLag, LinkProblem};

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::config::{self, Configs};
use crate::mirror::{GROUP_PATTERN, TOPIC_PATTERN};
use crate::topic::ClusterRef;

const APPROVAL: &str = r"^[a-zA-Z0-9._*-]+:[a-z.]+=.*$";

/// The desired state of a cluster link.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaClusterLink",
    plural = "kafkaclusterlinks",
    shortname = "kli",
    category = "barnabas",
    namespaced,
    status = "KafkaClusterLinkStatus",
    derive = "PartialEq",
    doc = "KafkaClusterLink copies topics and group offsets from another Kafka cluster, at the \
         same offsets. The copies are read-only until the link is promoted or failed over. The \
         KafkaCluster must be in the same namespace.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the link is in the requested state"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the KafkaCluster"
    ),
    printcolumn(
        name = "State",
        type_ = "string",
        json_path = ".status.state",
        description = "State of the link in the brokers"
    ),
    printcolumn(
        name = "Lag",
        type_ = "integer",
        json_path = ".status.lag.records",
        description = "Records that are not copied yet"
    ),
    printcolumn(
        name = "Stalled",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Stalled\")].reason",
        description = "Reason why reconciliation is stalled, if it is"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    selectable = ".spec.clusterRef.name",
    validation = Rule::new("size(self.metadata.name) <= 63")
        .message("the name is too long for a link: use at most 63 characters")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaClusterLinkSpec {
    /// The KafkaCluster to copy into. It must be in this namespace. Immutable.
    #[schemars(schema_with = "local_cluster_ref")]
    pub cluster_ref: ClusterRef,

    /// The cluster to copy from. It is only read.
    pub source: LinkSource,

    /// The topics to copy. `*` matches any characters. Internal topics are never copied, and
    /// `_schemas` only if it is the sole entry.
    #[schemars(
        length(min = 1, max = 1000),
        inner(length(min = 1, max = 249), regex(pattern = TOPIC_PATTERN))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub topics: Vec<String>,

    /// The topics to leave out, even if they match `topics`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 249), regex(pattern = TOPIC_PATTERN))
    )]
    pub exclude_topics: Vec<String>,

    /// The groups whose offsets in the link's topics are copied. `*` matches any characters.
    /// Those that read these topics must be empty for a promotion.
    #[serde(default = "all_groups")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 255), regex(pattern = GROUP_PATTERN))
    )]
    pub groups: Vec<String>,

    /// The groups to leave out, even if they match `groups`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 255), regex(pattern = GROUP_PATTERN))
    )]
    pub exclude_groups: Vec<String>,

    /// The topics whose copies delete the records that the source has deleted, such as
    /// `*-repartition` for Kafka Streams. Other copies only apply their own retention.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 249), regex(pattern = TOPIC_PATTERN))
    )]
    pub follow_log_start: Vec<String>,

    /// Topic configs for all copies, which take precedence over the source's. All values except
    /// integers must be quoted.
    #[serde(default, skip_serializing_if = "Configs::is_empty")]
    #[schemars(schema_with = "config::topic_configs")]
    pub topic_config: Configs,

    /// The replication factor of new copies. Defaults to the brokers' `default.replication.factor`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub replication_factor: Option<i32>,

    /// The maximum rate at which each broker copies. Unlimited by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024))]
    pub throttle_bytes_per_second: Option<i64>,

    /// How long the source's end offsets must be unchanged before a promotion. Defaults to 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3600))]
    pub quiet_period_seconds: Option<i32>,

    /// Config changes of the source that may be copied although they keep less data, as
    /// `TOPIC:KEY=VALUE`. `*` in the topic matches any characters. `TOPIC:compaction=verified`
    /// accepts a first copy that reports `CompactionMissed`. `GROUP:position=lost` accepts a
    /// promotion after which a group may miss unread records.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1000), inner(length(min = 1, max = 400), regex(pattern = APPROVAL)))]
    pub approvals: Vec<String>,

    /// The requested state. `Promoted` makes the copies writable once the source is idle and fully
    /// copied; until then, `Mirroring` cancels it. `FailedOver` does so at once, without the
    /// source, and can lose records. After either, edits have no effect.
    #[serde(default)]
    pub state: LinkTargetState,
}

/// The requested state of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum LinkTargetState {
    /// The link copies.
    #[default]
    Mirroring,
    /// The link does not copy, and its topics stay read-only.
    Paused,
    /// The topics become writable once they are complete.
    Promoted,
    /// The topics become writable at once.
    FailedOver,
}

/// The API server stores this default, so an operator of 0.5.0 copies the groups too.
fn all_groups() -> Vec<String> {
    vec!["*".to_owned()]
}

/// Declares `namespace` in order to reject it: pruning it would select another cluster.
fn local_cluster_ref(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object",
        "required": ["name"],
        "properties": {
            "name": {
                "type": "string",
                "description": "Name of the KafkaCluster.",
                "minLength": 1,
                "maxLength": 40,
                "pattern": "^[a-z]([-a-z0-9]*[a-z0-9])?$",
                "x-kubernetes-validations": [{
                    "rule": "self == oldSelf",
                    "message": "clusterRef cannot change: restore it. If this link was never \
                                Ready, delete it and apply it again",
                }],
            },
            "namespace": {
                "type": "string",
                "description": "Not supported: create the link in the KafkaCluster's namespace.",
                "maxLength": 63,
                "x-kubernetes-validations": [{
                    "rule": "false",
                    "message": "a link must be in its KafkaCluster's namespace: remove this field",
                }],
            },
        },
    })
}
