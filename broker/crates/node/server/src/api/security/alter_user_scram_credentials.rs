//! AlterUserScramCredentials (KIP-554).

use std::collections::BTreeSet;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AlterUserScramCredentialsRequest,
) -> AlterUserScramCredentialsResponse {
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let message = "altering the credentials of users is not allowed";
        let rejected = ResourceError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message);
        let deleted = request.deletions.into_iter().map(|deletion| deletion.name);
        let set = request.upsertions.into_iter().map(|upsertion| upsertion.name);
        return reject(deleted.chain(set).collect(), &rejected);
    }
    let deleted = request.deletions.iter().map(|deletion| deletion.name.clone());
    let set = request.upsertions.iter().map(|upsertion| upsertion.name.clone());
    let users: BTreeSet<String> = deleted.chain(set).collect();
    match ctx.controller().call(request).await {
        Ok(response) => response,
        Err(_) => reject(users, &no_controller()),
    }
}

fn reject(users: BTreeSet<String>, rejected: &ResourceError) -> AlterUserScramCredentialsResponse {
    let result = |user| AlterUserScramCredentialsResult {
        user,
        error_code: rejected.code,
        error_message: Some(rejected.message.clone()),
    };
    AlterUserScramCredentialsResponse {
        throttle_time_ms: 0,
        results: users.into_iter().map(result).collect(),
    }
}
