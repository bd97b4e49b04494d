//! DescribeUserScramCredentials (KIP-554): mechanisms and iterations per user, never secrets.

use std::collections::BTreeMap;

use barnabas_metadata::image::ScramImage;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_user_scram_credentials::{
    CredentialInfo, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult, UserName,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeUserScramCredentialsRequest,
) -> DescribeUserScramCredentialsResponse {
    let users = request.users.unwrap_or_default();
    if !ctx.allows(Operation::Describe, Resource::Cluster) {
        let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        let error_message = Some("describing the credentials of users is not allowed".to_owned());
        let rejected = |user: UserName| DescribeUserScramCredentialsResult {
            user: user.name,
            error_code,
            error_message: error_message.clone(),
            ..DescribeUserScramCredentialsResult::default()
        };
        return DescribeUserScramCredentialsResponse {
            error_code,
            error_message: error_message.clone(),
            results: users.into_iter().map(rejected).collect(),
            ..DescribeUserScramCredentialsResponse::default()
        };
    }
    DescribeUserScramCredentialsResponse {
        results: describe(&cluster.image.load().scram, users),
        ..DescribeUserScramCredentialsResponse::default()
    }
}

/// Describes the given users, or all users if the list is empty.
fn describe(scram: &ScramImage, users: Vec<UserName>) -> Vec<DescribeUserScramCredentialsResult> {
    let mut requested: BTreeMap<String, usize> = BTreeMap::new();
    for UserName { name } in users {
        *requested.entry(name).or_default() += 1;
    }
    if requested.is_empty() {
        requested = scram.iter().map(|credential| (credential.name.clone(), 1)).collect();
    }
    let mut credentials_by_user: BTreeMap<&str, Vec<CredentialInfo>> = BTreeMap::new();
    for credential in scram.iter().filter(|credential| requested.contains_key(&credential.name)) {
        let info =
            CredentialInfo { mechanism: credential.mechanism, iterations: credential.iterations };
        credentials_by_user.entry(&credential.name).or_default().push(info);
    }
    let rejected = |user: String, error_code, reason: &str| DescribeUserScramCredentialsResult {
        error_message: Some(format!("{reason}: {user}")),
        error_code,
        user,
        credential_infos: Vec::new(),
    };
    let result = |(user, times): (String, usize)| match credentials_by_user.remove(user.as_str()) {
        _ if times > 1 => {
            let reason = "Cannot describe SCRAM credentials for the same user twice in a single \
                          request";
            rejected(user, ErrorCode::DUPLICATE_RESOURCE, reason)
        }
        Some(credential_infos) => DescribeUserScramCredentialsResult {
            user,
            credential_infos,
            ..DescribeUserScramCredentialsResult::default()
        },
        None => {
            let reason = "Attempt to describe a user credential that does not exist";
            rejected(user, ErrorCode::RESOURCE_NOT_FOUND, reason)
        }
    };
    requested.into_iter().map(result).collect()
}
