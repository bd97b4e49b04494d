//! ACLs, credentials and delegation tokens.

use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion,
};
use barnabas_wire::api::create_acls::CreateAclsRequest;
use barnabas_wire::api::create_delegation_token::CreateDelegationTokenRequest;
use barnabas_wire::api::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use barnabas_wire::api::describe_acls::DescribeAclsRequest;
use barnabas_wire::api::describe_delegation_token::DescribeDelegationTokenRequest;
use barnabas_wire::api::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, UserName,
};
use barnabas_wire::api::expire_delegation_token::ExpireDelegationTokenRequest;
use barnabas_wire::api::renew_delegation_token::RenewDelegationTokenRequest;
use barnabas_wire::api::sasl_authenticate::SaslAuthenticateRequest;
use barnabas_wire::api::sasl_handshake::SaslHandshakeRequest;

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, ResourceType, acl};
use crate::authorization::resources::TOKEN_OWNER;

/// The user whose ACLs and credentials the requests refer to.
const USER: &str = "somebody";
/// Filter value that matches anything.
const ANY: i8 = 1;
const HOUR_MS: i64 = 3_600_000;

/// An HMAC that matches no token.
fn unknown_hmac() -> SecretBytes {
    SecretBytes(vec![1; 64].into())
}

pub(super) fn rows() -> Vec<Row> {
    use Operation::{Alter, Describe, Read};
    use ResourceType::{Cluster, Topic};
    let mut rows = vec![
        row(&[(Alter, Cluster)], |_| CreateAclsRequest {
            creations: vec![acl(USER, (Read, Topic))],
        }),
        row(&[(Describe, Cluster)], |_| DescribeAclsRequest {
            resource_type_filter: ANY,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: Some(format!("User:{USER}")),
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        }),
        row(&[(Alter, Cluster)], |_| DeleteAclsRequest {
            filters: vec![DeleteAclsFilter {
                resource_type_filter: ANY,
                resource_name_filter: None,
                pattern_type_filter: ANY,
                principal_filter: Some(format!("User:{USER}")),
                host_filter: None,
                operation: ANY,
                permission_type: ANY,
            }],
        }),
        row(&[(Describe, Cluster)], |_| DescribeUserScramCredentialsRequest {
            users: Some(vec![UserName { name: USER.to_owned() }]),
        }),
        row(&[(Alter, Cluster)], |_| AlterUserScramCredentialsRequest {
            deletions: vec![ScramCredentialDeletion { name: USER.to_owned(), mechanism: 1 }],
            upsertions: Vec::new(),
        }),
        row(&[], |_| SaslHandshakeRequest { mechanism: "PLAIN".to_owned() }),
        row(&[], |_| SaslAuthenticateRequest::default()),
    ];
    rows.extend(tokens());
    rows
}

/// Listing rows run first, while only [`TOKEN_OWNER`]'s token exists. Permission to renew or expire
/// a token depends on the token, not on ACLs.
fn tokens() -> Vec<Row> {
    use Operation::{CreateTokens, Describe, DescribeTokens};
    use ResourceType::{DelegationToken, User};
    vec![
        row(&[(DescribeTokens, User)], |_| DescribeDelegationTokenRequest { owners: None })
            .with_label("of users"),
        row(&[(Describe, DelegationToken)], |_| DescribeDelegationTokenRequest { owners: None }),
        row(&[], |_| CreateDelegationTokenRequest::default()),
        row(&[(CreateTokens, User)], |_| CreateDelegationTokenRequest {
            owner_principal_type: Some("User".to_owned()),
            owner_principal_name: Some(TOKEN_OWNER.to_owned()),
            ..CreateDelegationTokenRequest::default()
        })
        .with_label("for another user"),
        row(&[], |_| renewal(unknown_hmac())),
        row(&[], |ids| renewal(ids.token.clone())).with_label("of another user"),
        row(&[], |_| expiry(unknown_hmac())),
        row(&[], |ids| expiry(ids.token.clone())).with_label("of another user"),
    ]
}

fn renewal(hmac: SecretBytes) -> RenewDelegationTokenRequest {
    RenewDelegationTokenRequest { hmac, renew_period_ms: HOUR_MS }
}

/// Keeps the token valid for later requests.
fn expiry(hmac: SecretBytes) -> ExpireDelegationTokenRequest {
    ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: HOUR_MS }
}
