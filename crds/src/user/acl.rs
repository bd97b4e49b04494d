//! What a user may do.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Names with a `*` at most at the end.
const STAR_LAST: &str = "self.all(n, n.matches('^[^*]*[*]?$'))";
const STAR_ELSEWHERE: &str = "a '*' is for all names that begin so: move it to the end, or set \
                              resource for a name that has one";

/// Operations that a user may do to resources, or may not. For topics, groups and transactional ids
/// there is a short form: `{topics: [orders-*], operations: [Read]}`. A name that ends with `*`
/// stands for all that begin so, `*` alone for all.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "has(self.topics) || has(self.groups) || has(self.transactionalIds) || has(self.resource)"
    )
    .message(
        "the ACL names nothing that it is for: set topics, groups, transactionalIds or resource"
    ),
    validation = Rule::new(
        "!has(self.topics) || self.operations.all(o, o in ['All', 'Read', 'Write', 'Create', \
         'Delete', 'Alter', 'Describe', 'DescribeConfigs', 'AlterConfigs'])"
    )
    .message(
        "topics have the operations All, Read, Write, Create, Delete, Alter, Describe, \
         DescribeConfigs and AlterConfigs: move others to an ACL of their own"
    ),
    validation = Rule::new(
        "!has(self.groups) || self.operations.all(o, o in ['All', 'Read', 'Delete', 'Describe', \
         'DescribeConfigs', 'AlterConfigs'])"
    )
    .message(
        "groups have the operations All, Read, Delete, Describe, DescribeConfigs and \
         AlterConfigs: move others to an ACL of their own"
    ),
    validation = Rule::new(
        "!has(self.transactionalIds) || \
         self.operations.all(o, o in ['All', 'Write', 'Describe'])"
    )
    .message(
        "transactionalIds have the operations All, Write and Describe: move others to an ACL of \
         their own"
    ),
    validation = Rule::new(
        "!has(self.resource) || self.resource.type != 'Cluster' || self.operations.all(o, \
         o in ['All', 'Create', 'Alter', 'Describe', 'DescribeConfigs', 'AlterConfigs', \
         'IdempotentWrite'])"
    )
    .message(
        "the cluster has the operations All, Create, Alter, Describe, DescribeConfigs, \
         AlterConfigs and IdempotentWrite: move others to an ACL of their own"
    ),
    validation = Rule::new(
        "!has(self.type) || self.type in ['allow', 'Allow'] || \
         (self.type in ['deny', 'Deny'] && has(self.permission) && self.permission == 'Deny')"
    )
    .message("type is Strimzi's field: replace it with permission: Deny or permission: Allow")
)]
pub struct Acl {
    /// Names of topics.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 250)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new("self.all(n, n.matches('^[a-zA-Z0-9._-]*[*]?$'))").message(
            "names of topics have letters, digits, '.', '_' and '-', and a '*' only at the end, as \
             in orders-*, for all that begin so: correct the name"
        )
    )]
    pub topics: Vec<String>,

    /// Names of consumer groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 255)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(STAR_LAST).message(STAR_ELSEWHERE)
    )]
    pub groups: Vec<String>,

    /// Transactional ids of producers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 255)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(STAR_LAST).message(STAR_ELSEWHERE)
    )]
    pub transactional_ids: Vec<String>,

    /// The whole form: one resource of any kind, with its exact name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource: Option<AclResource>,

    /// What is done. `Read`, `Write`, `Delete` and `Alter` include `Describe`.
    #[schemars(length(min = 1, max = 12))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub operations: Vec<AclOperation>,

    /// `Allow` (default) or `Deny`, which wins over every `Allow`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permission: Option<Permission>,

    /// Use `permission` instead. Strimzi's field is declared so that `type: deny` is rejected, not
    /// dropped. `type: allow` has no effect.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub type_: Option<String>,

    /// The IP address that the client has to have, by default any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 45))]
    #[x_kube(
        validation = Rule::new(
            "self == '*' || self.matches('^[0-9]{1,3}([.][0-9]{1,3}){3}$') || \
             self.matches('^[0-9a-fA-F]*:[0-9a-fA-F:.]+$')"
        )
        .message(
            "host is one IP address: Kafka compares neither names of hosts nor ranges. Correct it, \
             or leave it out"
        )
    )]
    pub host: Option<String>,
}

impl Acl {
    /// `permission`, or its default. A `type` other than `allow` denies, should the API server have
    /// let it through.
    #[must_use]
    pub fn effective_permission(&self) -> Permission {
        match self.type_.as_deref() {
            None | Some("allow" | "Allow") => self.permission.unwrap_or_default(),
            Some(_) => Permission::Deny,
        }
    }
}

/// A resource by its exact name, or by the beginning of names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new("has(self.name) != (self.type == 'Cluster')")
        .message("a resource needs its name, and the cluster has none: set name, or remove it"),
    validation = Rule::new(
        "self.type != 'Cluster' || !has(self.pattern) || self.pattern == 'Literal'"
    )
        .message("there is only one cluster: remove pattern"),
    validation = Rule::new(
        "!has(self.patternType) || self.patternType == \
         (has(self.pattern) && self.pattern == 'Prefixed' ? 'prefix' : 'literal')"
    )
    .message(
        "patternType is Strimzi's field: replace it with pattern: Prefixed or pattern: Literal"
    )
)]
pub struct AclResource {
    /// The kind of resource.
    #[serde(rename = "type")]
    pub type_: ResourceKind,

    /// Its name, or how names begin. A literal `*` stands for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub name: Option<String>,

    /// `Literal` (default) for exactly this name, `Prefixed` for all that begin with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pattern: Option<PatternType>,

    /// Use `pattern` instead. Strimzi's field is declared so that a value that differs from
    /// `pattern` is rejected, not dropped.
    #[serde(rename = "patternType", default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub pattern_type: Option<String>,
}

/// A kind of resource (Kafka's `ResourceType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ResourceKind {
    /// A topic.
    Topic,
    /// A consumer group.
    Group,
    /// A transactional id.
    TransactionalId,
    /// The cluster as a whole.
    Cluster,
    /// A delegation token, by its id.
    DelegationToken,
    /// A user, as `User:name`.
    User,
}

/// How names are compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PatternType {
    /// They are the same.
    #[default]
    Literal,
    /// One begins with the other.
    Prefixed,
}

/// Whether something is allowed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Permission {
    /// It is.
    #[default]
    Allow,
    /// It is not, whatever other ACLs say.
    Deny,
}

/// What is done (Kafka's `AclOperation`). `ClusterAction` is missing: whoever has it can act as any
/// user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AclOperation {
    /// Everything.
    All,
    /// Read records, or take part in a group.
    Read,
    /// Write records.
    Write,
    /// Create it.
    Create,
    /// Delete it.
    Delete,
    /// Change it.
    Alter,
    /// Look at it.
    Describe,
    /// Look at its configs.
    DescribeConfigs,
    /// Change its configs.
    AlterConfigs,
    /// Produce idempotently, for clients before Apache Kafka 3.0.
    IdempotentWrite,
    /// Create delegation tokens for a user.
    CreateTokens,
    /// Look at the delegation tokens of a user.
    DescribeTokens,
}
