//! `KafkaUser`: a user of a `KafkaCluster`, with its credentials, ACLs and quotas.

use std::borrow::Cow;
use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster::ListenerOauth;
use crate::condition;
use crate::config::{self, Configs};
use crate::topic::ClusterRef;

mod acl;
mod authentication;
mod grant;
mod quotas;
mod secret_template;

pub use acl::{Acl, AclOperation, AclResource, PatternType, Permission, ResourceKind};
pub use authentication::{
    Authentication, AuthenticationType, PasswordSource, Rotation, check_password,
};
pub use grant::UserGrant;
pub use quotas::Quotas;
pub use secret_template::SecretTemplate;

/// Prefix of the subject in ServiceAccount tokens.
const SERVICE_ACCOUNT: &str = "system:serviceaccount:";

/// The desired state of a Kafka user.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaUser",
    plural = "kafkausers",
    shortname = "kus",
    category = "barnabas",
    namespaced,
    status = "KafkaUserStatus",
    derive = "PartialEq",
    doc = "KafkaUser describes a user of a KafkaCluster: its authentication, ACLs and quotas. The \
         operator writes the client's connection settings to a Secret of the same name.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the user matches the spec"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the KafkaCluster"
    ),
    printcolumn(
        name = "User",
        type_ = "string",
        json_path = ".status.userName",
        description = "User name in Kafka"
    ),
    printcolumn(
        name = "Authentication",
        type_ = "string",
        json_path = ".spec.authentication.type",
        description = "Authentication mechanism"
    ),
    printcolumn(
        name = "Secret",
        type_ = "string",
        json_path = ".status.secretName",
        description = "Secret with the connection settings"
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
    validation = Rule::new(
        "self.spec.clusterRef == oldSelf.spec.clusterRef || !has(oldSelf.status) || \
         has(oldSelf.status.clusterRef) || !has(oldSelf.status.secretName)"
    )
    .message("clusterRef cannot change until the operator has set status.clusterRef: upgrade the \
              operator, or wait for it"),
    validation = Rule::new(
        "has(self.spec.authentication.serviceAccounts) || \
         has(oldSelf.spec.authentication.serviceAccounts) || \
         (has(self.spec.userName) ? self.spec.userName : self.metadata.name) == \
         (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name)"
    )
    .message("userName cannot change: clients would lose access. Restore it, or create another \
         KafkaUser"),
    validation = Rule::new(
        "!has(self.spec.authentication.serviceAccounts) || \
         has(oldSelf.spec.authentication.serviceAccounts) || \
         (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name) in \
         self.spec.authentication.serviceAccounts"
    )
    .message("the current ServiceAccount would lose access: add it to \
              authentication.serviceAccounts. A later update can remove it"),
    validation = Rule::new(
        "has(self.spec.authentication.serviceAccounts) || \
         !has(oldSelf.spec.authentication.serviceAccounts) || \
         (has(self.spec.userName) ? self.spec.userName : self.metadata.name) in \
         oldSelf.spec.authentication.serviceAccounts"
    )
    .message("without authentication.serviceAccounts, the KafkaUser applies to the ServiceAccount \
              in userName (default: metadata.name): set userName to one of the listed \
              ServiceAccounts"),
    validation = Rule::new(
        "(self.spec.authentication.type == 'service-account') == \
         (oldSelf.spec.authentication.type == 'service-account')"
    )
    .message("switching to or from service-account would change the principal: restore \
         authentication.type, or create another KafkaUser"),
    validation = Rule::new(
        "(has(self.spec.authentication.provider) ? self.spec.authentication.provider : '') == \
         (has(oldSelf.spec.authentication.provider) ? oldSelf.spec.authentication.provider : '') \
         && (self.spec.authentication.type == 'oauth-group') == \
         (oldSelf.spec.authentication.type == 'oauth-group')"
    )
    .message("switching to or from oauth or oauth-group, or to another provider, would change the \
         principal: restore authentication, or create another KafkaUser"),
    validation = Rule::new(
        "self.spec.authentication.type != 'tls-external' || \
         oldSelf.spec.authentication.type != 'tls'"
    )
    .message("leaving tls revokes all certificates of this name, including external ones: restore \
         authentication.type, and create a KafkaUser with another userName"),
    validation = Rule::new(
        "!has(self.spec.authentication.passwordFrom) || \
         self.spec.authentication.passwordFrom.name != self.metadata.name"
    )
    .message("the operator writes a Secret with the name of the KafkaUser: keep the password in a \
              Secret with another name"),
    validation = Rule::new(
        "self.spec.authentication.type != 'tls' || \
         size(has(self.spec.userName) ? self.spec.userName : self.metadata.name) <= 64"
    )
    .message("a certificate's common name must not exceed 64 characters: set a shorter userName")
)]
#[x_kube(
    validation = Rule::new(
        "!has(self.userName) || \
         self.authentication.type in ['tls-external', 'oauth', 'oauth-group'] || \
         self.userName.matches('^[a-zA-Z0-9._-]+$') || self.authentication.type == 'tls' && \
         !has(self.clusterRef.__namespace__) && self.userName.matches('^CN=[a-zA-Z0-9._-]+$')"
    )
    .message(
        "userName must consist of letters, digits, '.', '_' and '-': a certificate subject such \
         as CN=app,O=Example is allowed only with authentication tls-external"
    ),
    validation = Rule::new(
        "!has(self.clusterRef.__namespace__) || self.authentication.type != 'tls-external'"
    )
    .message(
        "an external certificate could carry the name of another tenant's user: use \
         authentication tls, or remove clusterRef.namespace if the KafkaCluster is in this \
         namespace"
    ),
    validation = Rule::new(
        "!has(self.userName) || self.authentication.type.startsWith('oauth') || \
         !self.userName.startsWith('system:')"
    )
    .message("the prefix system: is reserved for ServiceAccounts: set authentication.type to \
              service-account, and userName to the name of the ServiceAccount"),
    validation = Rule::new("!self.authentication.type.startsWith('oauth') || has(self.userName)")
        .message("set userName to the value of the listener's principalClaim in the user's tokens, \
                  or to the group's name for oauth-group"),
    validation = Rule::new("self.authentication.type != 'oauth-group' || !has(self.quotas)")
        .message("quotas apply to users, not to groups: remove quotas"),
    validation = Rule::new(
        "self.authentication.type != 'oauth-group' || !has(self.acls) || \
         self.acls.all(a, !has(a.permission) || a.permission != 'Deny')"
    )
    .message("a token without the group would escape a Deny ACL: remove it, or move it to a \
              KafkaUser of type oauth"),
    validation = Rule::new("!has(self.authentication.serviceAccounts) || !has(self.userName)")
        .message("authentication.serviceAccounts and userName are mutually exclusive: remove \
                  userName"),
    validation = Rule::new(
        "!has(self.acls) || self.acls.map(a, size(a.operations) * \
         ((has(a.topics) ? size(a.topics) : 0) + (has(a.groups) ? size(a.groups) : 0) + \
         (has(a.transactionalIds) ? size(a.transactionalIds) : 0) + \
         (has(a.resource) ? 1 : 0))).sum() * (has(self.authentication.serviceAccounts) ? \
         size(self.authentication.serviceAccounts) : 1) <= 1000"
    )
    .message(
        "a KafkaUser can have at most 1000 ACLs, one for each name, operation and \
         ServiceAccount: use prefixes such as orders-*"
    )
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaUserSpec {
    /// The KafkaCluster that the user belongs to. After a change, the Secret keeps its password,
    /// and is updated once that cluster has the user. The previous cluster keeps the user's access
    /// until you raise `authentication.revoke` or delete this resource.
    pub cluster_ref: ClusterRef,

    /// The user name in Kafka. Defaults to `metadata.name`. For `tls-external`, this is the
    /// certificate subject as the broker reports it. For `service-account`, it is the name of a
    /// ServiceAccount in this namespace, unless `authentication.serviceAccounts` is set. For
    /// `oauth`, it is required, and is the value of the principal claim in the tokens; for
    /// `oauth-group`, a value of the groups claim. If the KafkaCluster is in another namespace, a
    /// KafkaTenant must map these two to the user's namespace, and other names are prefixed with
    /// it, as in `shop.app`. In a cluster with `layout: Strimzi`, a certificate with only a common
    /// name is `CN=app`; in others, leave out `CN=`. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255), regex(pattern = r"^[^\x00-\x1f\x7f-\x9f]+$"))]
    #[x_kube(
        validation = Rule::new("!(self in ['*', 'ANONYMOUS'])")
            .message("'*' matches all users and ANONYMOUS matches all unauthenticated clients: \
                      choose another name")
    )]
    pub user_name: Option<String>,

    /// Configures how the user authenticates.
    pub authentication: Authentication,

    /// The user's complete list of ACLs. The operator removes any other ACLs of this principal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub acls: Vec<Acl>,

    /// The user's client quotas, enforced per broker. By default, the user has no quotas of its
    /// own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quotas: Option<Quotas>,

    /// Configs of consumer, share and streams groups, keyed by group ID. `acls` must allow `Read`
    /// on each group. Configs that are not listed are reset to the broker's default.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "config::group_configs")]
    pub group_configs: BTreeMap<String, Configs>,

    /// Labels, annotations and optional keys of the user's Secret. Removing a label or an
    /// annotation removes it from the Secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_template: Option<SecretTemplate>,
}

/// The observed state of the user. Contains no credentials.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaUserStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The user's conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning`
    /// only while true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The KafkaCluster that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_ref: Option<ClusterRef>,

    /// The KafkaCluster of the user before `spec.clusterRef` changed. Set until the Secret is for
    /// the current cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_from: Option<ClusterRef>,

    /// The user name in Kafka. With several ServiceAccounts, this is the name of the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_name: Option<String>,

    /// The ServiceAccounts that were granted access through `authentication.serviceAccounts`. The
    /// operator revokes access for entries that are no longer in the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub service_accounts: Vec<String>,

    /// The groups whose configs the operator manages. It resets the configs of groups that are no
    /// longer in the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,

    /// Name of the Secret in this namespace that holds the client's connection settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_name: Option<String>,

    /// The expiry time of the certificate in the Secret, if any. The operator renews it four months
    /// earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires: Option<String>,

    /// The last revocation that `authentication.revoke` caused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocation: Option<RevocationStatus>,

    /// The access that the stored spec grants, with defaults applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_grant: Option<UserGrant>,
}

/// The progress of a revocation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevocationStatus {
    /// When the operator revoked the earlier credentials.
    pub time: String,

    /// The IDs of the brokers that may still accept them. The user is not ready until all brokers
    /// have confirmed the revocation, except those whose pod is gone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed_brokers: Vec<i32>,
}

impl KafkaUserSpec {
    /// Computes `status.effectiveGrant`.
    #[must_use]
    pub fn effective_grant(&self) -> UserGrant {
        UserGrant::new(&self.acls, &self.quotas.clone().unwrap_or_default())
    }
}

impl KafkaUser {
    /// The user name in Kafka. With several ServiceAccounts, the name of the first. For an OAuth
    /// group, its whole principal.
    #[must_use]
    pub fn user_name(&self) -> Cow<'_, str> {
        let resource_name = self.metadata.name.as_deref().unwrap_or_default();
        let name = self.spec.user_name.as_deref().unwrap_or(resource_name);
        if self.spec.authentication.type_ == AuthenticationType::ServiceAccount {
            let first = self.spec.authentication.service_accounts.first();
            return Cow::Owned(self.service_account(first.map_or(name, String::as_str)));
        }
        if let Some(provider) = &self.spec.authentication.provider {
            let is_group = self.spec.authentication.type_ == AuthenticationType::OauthGroup;
            let kind = if is_group { "Group:" } else { "" };
            return Cow::Owned(format!("{kind}{}{name}", ListenerOauth::user_prefix(provider)));
        }
        let namespace = self.metadata.namespace.as_deref();
        if let Some(namespace) =
            namespace.filter(|_| self.spec.cluster_ref.foreign_namespace(namespace).is_some())
        {
            // Namespace names cannot contain dots, so user names of different tenants never
            // collide.
            return Cow::Owned(format!("{namespace}.{name}"));
        }
        Cow::Borrowed(name)
    }

    /// All Kafka user names of this resource: one per ServiceAccount, or else a single name.
    #[must_use]
    pub fn user_names(&self) -> Vec<String> {
        match self.spec.authentication.service_accounts.as_slice() {
            [] => vec![self.user_name().into_owned()],
            several => several.iter().map(|name| self.service_account(name)).collect(),
        }
    }

    /// The Kafka user name of a ServiceAccount in this resource's namespace.
    #[must_use]
    pub fn service_account(&self, name: &str) -> String {
        let namespace = self.metadata.namespace.as_deref().unwrap_or_default();
        format!("{SERVICE_ACCOUNT}{namespace}:{name}")
    }
}
