//! ACLs and SCRAM credentials.

use barnabas_wire::api::alter_user_scram_credentials::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::delete_acls::{DeleteAclsFilter, DeleteAclsMatchingAcl};
use barnabas_wire::api::describe_acls::DescribeAclsResource;
use barnabas_wire::api::describe_user_scram_credentials::{CredentialInfo, UserName};
use barnabas_wire::api::{
    AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest,
    DescribeUserScramCredentialsRequest,
};

use super::{Outcomes, outcome};
use crate::cluster::Client;
use crate::cluster::error::{Rejection, Result};

/// `ANY` of `ResourceType`, `PatternType`, `AclOperation` and `AclPermissionType`.
const ANY: i8 = 1;

/// The filter that matches every ACL.
pub const ANY_ACL: DeleteAclsFilter = DeleteAclsFilter {
    resource_type_filter: ANY,
    resource_name_filter: None,
    pattern_type_filter: ANY,
    principal_filter: None,
    host_filter: None,
    operation: ANY,
    permission_type: ANY,
};

impl Client {
    /// Returns the matching ACLs by resource. Fails with `SECURITY_DISABLED` without an authorizer.
    pub async fn describe_acls(
        &self,
        filter: DeleteAclsFilter,
    ) -> Result<Vec<DescribeAclsResource>> {
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource_type_filter,
            resource_name_filter: filter.resource_name_filter,
            pattern_type_filter: filter.pattern_type_filter,
            principal_filter: filter.principal_filter,
            host_filter: filter.host_filter,
            operation: filter.operation,
            permission_type: filter.permission_type,
        };
        let response = self.boxed_admin(request).await?;
        Rejection::check("ACLs", response.error_code, response.error_message)?;
        Ok(response.resources)
    }

    /// Creates ACLs idempotently. The results are in the order of `creations`.
    pub async fn create_acls(
        &self,
        creations: Vec<AclCreation>,
    ) -> Result<Vec<Result<(), Rejection>>> {
        let results = self.boxed_admin(CreateAclsRequest { creations }).await?.results.into_iter();
        Ok(results.map(|it| Rejection::check("ACL", it.error_code, it.error_message)).collect())
    }

    /// Deletes ACLs. Returns those that each filter matched, each with its own error code.
    pub async fn delete_acls(
        &self,
        filters: Vec<DeleteAclsFilter>,
    ) -> Result<Vec<Result<Vec<DeleteAclsMatchingAcl>, Rejection>>> {
        let results = self.boxed_admin(DeleteAclsRequest { filters }).await?.filter_results;
        let results = results.into_iter().map(|it| {
            Rejection::check("ACLs", it.error_code, it.error_message).map(|()| it.matching_acls)
        });
        Ok(results.collect())
    }

    /// Returns the SCRAM credentials of those `users` that have any, or of all if `users` is empty.
    pub async fn scram_credentials(
        &self,
        users: &[String],
    ) -> Result<Vec<(String, Vec<CredentialInfo>)>> {
        let names: Vec<_> = users.iter().map(|name| UserName { name: name.clone() }).collect();
        let request =
            DescribeUserScramCredentialsRequest { users: (!names.is_empty()).then_some(names) };
        let response = self.boxed_admin(request).await?;
        Rejection::check("users", response.error_code, response.error_message)?;
        let mut found = Vec::new();
        for it in response.results {
            match Rejection::check(&it.user, it.error_code, it.error_message) {
                Ok(()) => found.push((it.user, it.credential_infos)),
                Err(rejection) if rejection.is_not_found() => {}
                Err(rejection) => return Err(rejection.into()),
            }
        }
        Ok(found)
    }

    /// Sets and deletes SCRAM credentials. Brokers reject a request that alters a user twice.
    pub async fn alter_scram_credentials(
        &self,
        upsertions: Vec<ScramCredentialUpsertion>,
        deletions: Vec<ScramCredentialDeletion>,
    ) -> Result<Outcomes> {
        let request = AlterUserScramCredentialsRequest { deletions, upsertions };
        let results = self.boxed_admin(request).await?.results.into_iter();
        Ok(results.map(|it| outcome(it.user, it.error_code, it.error_message, ())).collect())
    }
}
