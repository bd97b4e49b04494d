//! Batched operations on ACLs, SCRAM credentials and quotas.
//!
//! An OAuth group counts as a user whose name is its whole principal, `Group:oauth:PROVIDER:NAME`.

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use barnabas_client::cluster::Quotas;
use barnabas_client::cluster::{self, ANY_ACL, QuotaEntity};
use barnabas_security::oauth_group;
use barnabas_security::sasl::ScramMechanism;
use barnabas_wire::api::alter_user_scram_credentials::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::delete_acls::DeleteAclsFilter;
use barnabas_wire::api::describe_client_quotas::ComponentData;

use super::admin::{by_name, first_rejections};
use super::{Admin, ApiError, Error, ResultsByName};

/// `ResourceType.TOPIC`.
const TOPIC: i8 = 2;
/// `AclPermissionType.ALLOW`.
const ALLOW: i8 = 3;
/// All, Create, Alter and AlterConfigs, which let clients bypass a tenant's rules for KafkaTopics.
const TOPIC_ADMIN_OPERATIONS: [i8; 4] = [2, 5, 7, 11];
/// The prefix of user principals.
const PRINCIPAL: &str = "User:";
/// The type of quota entities.
pub(super) const USER: &str = "user";
/// `MATCH_TYPE_EXACT` of DescribeClientQuotas.
const EXACT: i8 = 0;
/// `MATCH_TYPE_SPECIFIED`: any name.
const SPECIFIED: i8 = 2;

/// An ACL of a user, with Kafka's codes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AclEntry {
    /// `ResourceType`.
    pub resource_type: i8,
    pub resource_name: String,
    /// `PatternType`.
    pub pattern_type: i8,
    /// An IP address, a CIDR range, or `*`.
    pub host: String,
    /// `AclOperation`.
    pub operation: i8,
    /// `AclPermissionType`.
    pub permission_type: i8,
}

impl AclEntry {
    /// Whether the ACL allows creating or altering topics.
    pub(crate) fn administers_topics(&self) -> bool {
        self.resource_type == TOPIC
            && self.permission_type == ALLOW
            && TOPIC_ADMIN_OPERATIONS.contains(&self.operation)
    }
}

/// ACLs, each with the name of its user.
pub(crate) type UserAcls = Vec<(String, AclEntry)>;
/// Quotas to set (`Some`) or to remove (`None`).
pub(crate) type QuotaChange = BTreeMap<String, Option<f64>>;
/// SCRAM iteration counts by user and mechanism.
type Iterations = BTreeMap<String, BTreeMap<ScramMechanism, i32>>;

impl Admin {
    /// Returns the ACLs of one user or all users, by user name. Fails with `SECURITY_DISABLED` if
    /// the cluster has no authorizer.
    pub(crate) async fn acls(
        &self,
        user: Option<&str>,
    ) -> Result<BTreeMap<String, BTreeSet<AclEntry>>, Error> {
        let filter = DeleteAclsFilter { principal_filter: user.map(principal), ..ANY_ACL };
        let resources = self.client.describe_acls(filter).await.map_err(Error::of_request)?;
        let mut found: BTreeMap<String, BTreeSet<AclEntry>> = BTreeMap::new();
        for resource in resources {
            for acl in resource.acls {
                let Some(user) = user_name(&acl.principal) else { continue };
                found.entry(user.to_owned()).or_default().insert(AclEntry {
                    resource_type: resource.resource_type,
                    resource_name: resource.resource_name.clone(),
                    pattern_type: resource.pattern_type,
                    host: acl.host,
                    operation: acl.operation,
                    permission_type: acl.permission_type,
                });
            }
        }
        Ok(found)
    }

    /// Creates ACLs idempotently. Returns the first rejection for each user.
    pub(crate) async fn create_acls(
        &self,
        acls: &[(String, AclEntry)],
    ) -> Result<ResultsByName<()>, Error> {
        let creation = |(user, acl): &(String, AclEntry)| AclCreation {
            resource_type: acl.resource_type,
            resource_name: acl.resource_name.clone(),
            resource_pattern_type: acl.pattern_type,
            principal: principal(user),
            host: acl.host.clone(),
            operation: acl.operation,
            permission_type: acl.permission_type,
        };
        let creations = acls.iter().map(creation).collect();
        let results = self.client.create_acls(creations).await?.into_iter();
        Ok(by_user(acls, results.map(|it| it.map_err(ApiError::from))))
    }

    /// Deletes exactly these ACLs. Returns the first rejection for each user.
    pub(crate) async fn delete_acls(
        &self,
        acls: &[(String, AclEntry)],
    ) -> Result<ResultsByName<()>, Error> {
        let filter = |(user, acl): &(String, AclEntry)| DeleteAclsFilter {
            resource_type_filter: acl.resource_type,
            resource_name_filter: Some(acl.resource_name.clone()),
            pattern_type_filter: acl.pattern_type,
            principal_filter: Some(principal(user)),
            host_filter: Some(acl.host.clone()),
            operation: acl.operation,
            permission_type: acl.permission_type,
        };
        let results = self.client.delete_acls(acls.iter().map(filter).collect()).await?.into_iter();
        Ok(by_user(acls, results.map(|it| it.map(drop).map_err(ApiError::from))))
    }

    /// Returns each user's SCRAM mechanisms and their iteration counts.
    pub(crate) async fn credentials(&self, users: &[String]) -> Result<Iterations, Error> {
        if users.is_empty() {
            // An empty list would select all users.
            return Ok(BTreeMap::new());
        }
        self.describe_credentials(users).await
    }

    /// Like [`Self::credentials`], for all users.
    pub(crate) async fn all_credentials(&self) -> Result<Iterations, Error> {
        self.describe_credentials(&[]).await
    }

    async fn describe_credentials(&self, users: &[String]) -> Result<Iterations, Error> {
        let mut found = BTreeMap::new();
        for (user, infos) in
            self.client.scram_credentials(users).await.map_err(Error::of_request)?
        {
            let known = infos.into_iter().filter_map(|info| {
                Some((ScramMechanism::from_id(info.mechanism)?, info.iterations))
            });
            found.insert(user, known.collect());
        }
        Ok(found)
    }

    /// Sets one SCRAM credential per user.
    pub(crate) async fn set_credentials(
        &self,
        upsertions: Vec<ScramCredentialUpsertion>,
    ) -> Result<ResultsByName<()>, Error> {
        Ok(by_name(self.client.alter_scram_credentials(upsertions, Vec::new()).await?))
    }

    /// Removes the users' credentials for a mechanism.
    pub(crate) async fn drop_credentials(
        &self,
        mechanism: ScramMechanism,
        users: &[String],
    ) -> Result<ResultsByName<()>, Error> {
        let deletion = |name: &String| ScramCredentialDeletion {
            name: name.clone(),
            mechanism: mechanism.id(),
        };
        let deletions = users.iter().map(deletion).collect();
        Ok(by_name(self.client.alter_scram_credentials(Vec::new(), deletions).await?))
    }

    /// Returns the user-level quotas of one user or all users.
    pub(crate) async fn quotas(
        &self,
        user: Option<&str>,
    ) -> Result<BTreeMap<String, Quotas>, Error> {
        let component = ComponentData {
            entity_type: USER.to_owned(),
            match_type: if user.is_some() { EXACT } else { SPECIFIED },
            r#match: user.map(str::to_owned),
        };
        let found = self.client.quotas(Some(component)).await.map_err(Error::of_request)?;
        Ok(found.into_iter().filter_map(|(it, quotas)| Some((quota_user(it)?, quotas))).collect())
    }

    /// Alters user quotas.
    pub(crate) async fn alter_quotas(
        &self,
        changes: &BTreeMap<String, QuotaChange>,
    ) -> Result<ResultsByName<()>, Error> {
        let entries = changes.iter().map(|(user, change)| quota_entry(Some(user.clone()), change));
        let results = self.client.alter_quotas(entries.collect(), false).await?.into_iter();
        Ok(by_name(results.filter_map(|(it, result)| Some((quota_user(it)?, result))).collect()))
    }
}

/// The change for one user, or for the default user if there is no name.
pub(super) fn quota_entry(
    name: Option<String>,
    change: &QuotaChange,
) -> (QuotaEntity, cluster::QuotaChange) {
    ([(USER.to_owned(), name)].into(), change.clone().into_iter().collect())
}

/// Returns `None` for the default user.
fn quota_user(mut entity: QuotaEntity) -> Option<String> {
    entity.remove(USER)?
}

/// The ACL principal of a user or an OAuth group.
pub(crate) fn principal(user: &str) -> String {
    if oauth_group(user).is_some() { user.to_owned() } else { format!("{PRINCIPAL}{user}") }
}

/// The inverse of [`principal`].
fn user_name(principal: &str) -> Option<&str> {
    if oauth_group(principal).is_some() {
        return Some(principal);
    }
    principal.strip_prefix(PRINCIPAL).filter(|name| oauth_group(name).is_none())
}

/// Merges per-ACL results by user, keeping the first rejection.
fn by_user(
    acls: &[(String, AclEntry)],
    results: impl Iterator<Item = Result<(), ApiError>>,
) -> ResultsByName<()> {
    first_rejections(acls.iter().map(|(user, _)| user.clone()).zip(results))
}
