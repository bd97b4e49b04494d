//! `KafkaUser`: a user of a `KafkaCluster`, with what it may do.

use std::borrow::Cow;
use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::condition;
use crate::config::{self, Configs};
use crate::topic::ClusterRef;

mod acl;
mod authentication;
mod grant;
mod quotas;

pub use acl::{Acl, AclOperation, AclResource, PatternType, Permission, ResourceKind};
pub use authentication::{Authentication, AuthenticationType, PasswordSource, Rotation};
pub use grant::UserGrant;
pub use quotas::Quotas;

/// What the names of ServiceAccounts begin with in the tokens of Kubernetes.
const SERVICE_ACCOUNT: &str = "system:serviceaccount:";

/// A user of a Kafka cluster.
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
    doc = "A user of a KafkaCluster: how it authenticates, what it may do, \
           and how much it may use. A Secret of the same name has what its clients need.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the user is as the spec says"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "The KafkaCluster that it belongs to"
    ),
    printcolumn(
        name = "User",
        type_ = "string",
        json_path = ".status.userName",
        description = "Its name in Kafka"
    ),
    printcolumn(
        name = "Authentication",
        type_ = "string",
        json_path = ".spec.authentication.type",
        description = "How it says who it is"
    ),
    printcolumn(
        name = "Secret",
        type_ = "string",
        json_path = ".status.secretName",
        description = "The Secret with what its clients need"
    ),
    printcolumn(
        name = "Stalled",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Stalled\")].reason",
        description = "Why the operator cannot go on, empty when it can"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "How it stands, in words"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    selectable = ".spec.clusterRef.name",
    validation = Rule::new(
        "has(self.spec.authentication.serviceAccounts) || \
         has(oldSelf.spec.authentication.serviceAccounts) || \
         (has(self.spec.userName) ? self.spec.userName : self.metadata.name) == \
         (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name)"
    )
    .message("userName cannot change: clients would lose their rights. Restore it, or create \
              another KafkaUser"),
    validation = Rule::new(
        "!has(self.spec.authentication.serviceAccounts) || \
         has(oldSelf.spec.authentication.serviceAccounts) || \
         (has(oldSelf.spec.userName) ? oldSelf.spec.userName : oldSelf.metadata.name) in \
         self.spec.authentication.serviceAccounts"
    )
    .message("the ServiceAccount that the KafkaUser was for would lose its rights: add it to \
              authentication.serviceAccounts. A later change can remove it"),
    validation = Rule::new(
        "has(self.spec.authentication.serviceAccounts) || \
         !has(oldSelf.spec.authentication.serviceAccounts) || \
         (has(self.spec.userName) ? self.spec.userName : self.metadata.name) in \
         oldSelf.spec.authentication.serviceAccounts"
    )
    .message("without authentication.serviceAccounts the KafkaUser is for the ServiceAccount \
              userName, by default the one of its own name: set userName to one of the list"),
    validation = Rule::new(
        "(self.spec.authentication.type == 'service-account') == \
         (oldSelf.spec.authentication.type == 'service-account')"
    )
    .message("a ServiceAccount has another name in Kafka than a user with a password or a \
              certificate: restore authentication.type, or create another KafkaUser"),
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
    .message("a certificate has no room for a name of more than 64 characters: set a shorter \
              userName")
)]
#[x_kube(
    validation = Rule::new(
        "!has(self.userName) || self.authentication.type == 'tls-external' || \
         self.userName.matches('^[a-zA-Z0-9._-]+$')"
    )
    .message(
        "userName may have letters, digits, '.', '_' and '-': only with authentication \
         tls-external it may be the subject of a certificate, such as CN=app,O=Example"
    ),
    validation = Rule::new(
        "!has(self.clusterRef.__namespace__) || self.authentication.type != 'tls-external'"
    )
    .message(
        "a certificate of somebody else could have the name of another tenant's user: use \
         authentication tls, or remove clusterRef.namespace if the KafkaCluster is in this \
         namespace"
    ),
    validation = Rule::new("!has(self.authentication.serviceAccounts) || !has(self.userName)")
        .message("authentication.serviceAccounts names all that the KafkaUser is for: remove \
                  userName"),
    validation = Rule::new(
        "!has(self.acls) || self.acls.map(a, size(a.operations) * \
         ((has(a.topics) ? size(a.topics) : 0) + (has(a.groups) ? size(a.groups) : 0) + \
         (has(a.transactionalIds) ? size(a.transactionalIds) : 0) + \
         (has(a.resource) ? 1 : 0))).sum() * (has(self.authentication.serviceAccounts) ? \
         size(self.authentication.serviceAccounts) : 1) <= 1000"
    )
    .message(
        "a KafkaUser has at most 1000 ACLs, one for each name, operation and ServiceAccount: use \
         prefixes such as orders-*"
    )
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaUserSpec {
    /// The KafkaCluster that the user belongs to. Cannot change.
    #[x_kube(
        validation = Rule::new("self == oldSelf").message(
            "clusterRef cannot change: a user does not move. Restore it, or create another \
             KafkaUser"
        )
    )]
    pub cluster_ref: ClusterRef,

    /// The user's name in Kafka, by default the resource's own name. With `tls-external` it is the
    /// subject of the certificate, as the broker shows it. With `service-account` it is the name of
    /// a ServiceAccount in the same namespace, unless `authentication.serviceAccounts` names
    /// several. If the KafkaCluster is in another namespace, the name in Kafka begins with this
    /// one, as in `shop.app`. Cannot change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255), regex(pattern = r"^[^\x00-\x1f\x7f-\x9f]+$"))]
    #[x_kube(
        validation = Rule::new("!(self in ['*', 'ANONYMOUS'])")
            .message("'*' is everybody and ANONYMOUS is every client without authentication: \
                      choose another name"),
        validation = Rule::new("!self.matches('^CN=[a-zA-Z0-9._-]+$')")
            .message("the brokers call a certificate that has nothing but a CN by this name alone: \
                      leave out CN="),
        validation = Rule::new("!self.startsWith('system:')")
            .message("Kubernetes names its ServiceAccounts so: set authentication.type to \
                      service-account, and userName to the name of the ServiceAccount")
    )]
    pub user_name: Option<String>,

    /// How the user says who it is.
    pub authentication: Authentication,

    /// What the user may do. It can do nothing else: ACLs that others give this user are taken
    /// away.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub acls: Vec<Acl>,

    /// How much the user may use, on each broker. By default there is no limit of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quotas: Option<Quotas>,

    /// Configs of consumer groups, share groups and streams groups, by the id of the group. `acls`
    /// must let the user `Read` the group. What is not here has the broker's default, and is set
    /// back to it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "config::group_configs")]
    pub group_configs: BTreeMap<String, Configs>,
}

/// What the operator knows about a user. Nothing of it is secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaUserStatus {
    /// The generation of the spec that this status is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// `Ready`; `Reconciling`, `Stalled` and `Warning` while they are true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The user's name in Kafka. Of several ServiceAccounts it is the first one's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_name: Option<String>,

    /// The ServiceAccounts that have rights through this resource, if it names several. The
    /// operator takes back what it finds here and not in the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub service_accounts: Vec<String>,

    /// The groups whose configs the operator looks after, for the same reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,

    /// The Secret, in the same namespace, with what clients need to connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_name: Option<String>,

    /// When the certificate in the Secret ends, if there is one. The operator replaces it four
    /// months before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires: Option<String>,

    /// What the stored spec grants, with all defaults filled in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_grant: Option<UserGrant>,
}

impl KafkaUserSpec {
    /// What the spec grants, for the status.
    #[must_use]
    pub fn effective_grant(&self) -> UserGrant {
        UserGrant::new(&self.acls, &self.quotas.clone().unwrap_or_default())
    }
}

impl KafkaUser {
    /// The user's name in Kafka. Of several ServiceAccounts it is the first one's.
    #[must_use]
    pub fn user_name(&self) -> Cow<'_, str> {
        let own = self.metadata.name.as_deref().unwrap_or_default();
        let name = self.spec.user_name.as_deref().unwrap_or(own);
        if self.spec.authentication.type_ == AuthenticationType::ServiceAccount {
            let first = self.spec.authentication.service_accounts.first();
            return Cow::Owned(self.service_account(first.map_or(name, String::as_str)));
        }
        let own = self.metadata.namespace.as_deref();
        if let Some(own) = own.filter(|_| self.spec.cluster_ref.elsewhere(own).is_some()) {
            // No namespace has a dot in its name, so no two tenants have the same user.
            return Cow::Owned(format!("{own}.{name}"));
        }
        Cow::Borrowed(name)
    }

    /// The names in Kafka of all that the resource is for: one, unless it names several
    /// ServiceAccounts.
    #[must_use]
    pub fn user_names(&self) -> Vec<String> {
        match self.spec.authentication.service_accounts.as_slice() {
            [] => vec![self.user_name().into_owned()],
            several => several.iter().map(|name| self.service_account(name)).collect(),
        }
    }

    /// What Kafka calls a ServiceAccount of the resource's namespace.
    #[must_use]
    pub fn service_account(&self, name: &str) -> String {
        let namespace = self.metadata.namespace.as_deref().unwrap_or_default();
        format!("{SERVICE_ACCOUNT}{namespace}:{name}")
    }
}
