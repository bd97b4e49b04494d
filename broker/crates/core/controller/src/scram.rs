//! AlterUserScramCredentials (`ScramControlManager`, KIP-554).

use std::collections::BTreeSet;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::record::{
    MetadataRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use barnabas_security::sasl::{ITERATIONS_MAX, ITERATIONS_MIN, ScramCredential, ScramMechanism};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult, ScramCredentialDeletion, ScramCredentialUpsertion,
};

use crate::{ApiError, Controller, ControllerResult, RECORDS_PER_OPERATION_MAX};

/// Maximum length of a name, salt or salted password, in bytes. Every node keeps all credentials in
/// memory.
const LEN_MAX: usize = 1024;

impl Controller {
    pub(crate) fn alter_user_scram_credentials(
        &self,
        request: &AlterUserScramCredentialsRequest,
    ) -> ControllerResult<AlterUserScramCredentialsResponse> {
        let mut records: Vec<MetadataRecord> = Vec::new();
        let mut results = Vec::new();
        let deletions = request.deletions.iter().map(CredentialChange::Delete);
        let changes: Vec<_> =
            deletions.chain(request.upsertions.iter().map(CredentialChange::Set)).collect();
        let (mut seen, mut duplicated) = (BTreeSet::new(), BTreeSet::new());
        for change in &changes {
            if !seen.insert(change.user()) {
                duplicated.insert(change.user());
            }
        }
        for change in &changes {
            let user = change.user();
            if !seen.remove(user) {
                continue;
            }
            let result = if duplicated.contains(user) {
                let message = "A user credential cannot be altered twice in the same request";
                Err(ApiError::new(ErrorCode::DUPLICATE_RESOURCE, message))
            } else if records.len() >= RECORDS_PER_OPERATION_MAX {
                let message =
                    format!("a request can alter at most {RECORDS_PER_OPERATION_MAX} credentials");
                Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
            } else {
                self.credential_record(change).map(|record| records.push(record))
            };
            let error = result.err();
            results.push(AlterUserScramCredentialsResult {
                user: user.to_owned(),
                error_code: error.as_ref().map_or(ErrorCode::NONE, |error| error.code),
                error_message: error.map(|error| error.message),
            });
        }
        if is_seeded(Bug::KeepCredentials) {
            records.retain(|it| !matches!(it, MetadataRecord::RemoveUserScramCredential(_)));
        }
        ControllerResult::new(
            records,
            AlterUserScramCredentialsResponse { throttle_time_ms: 0, results },
        )
    }

    fn credential_record(&self, change: &CredentialChange<'_>) -> Result<MetadataRecord, ApiError> {
        if !self.metadata_version().supports_scram() {
            let message = "The current metadata.version does not support SCRAM";
            return Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        match *change {
            CredentialChange::Delete(ScramCredentialDeletion { name, mechanism }) => {
                let mechanism = check(name, *mechanism)?.id();
                if self.state.scram.get(mechanism, name).is_none() {
                    let message = "Attempt to delete a user credential that does not exist";
                    return Err(ApiError::new(ErrorCode::RESOURCE_NOT_FOUND, message));
                }
                Ok(RemoveUserScramCredentialRecord { name: name.clone(), mechanism }.into())
            }
            CredentialChange::Set(upsertion) => Ok(credential(upsertion)?.into()),
        }
    }
}

enum CredentialChange<'a> {
    Delete(&'a ScramCredentialDeletion),
    Set(&'a ScramCredentialUpsertion),
}

impl<'a> CredentialChange<'a> {
    fn user(&self) -> &'a str {
        match self {
            Self::Delete(deletion) => &deletion.name,
            Self::Set(upsertion) => &upsertion.name,
        }
    }
}

fn check(name: &str, mechanism: i8) -> Result<ScramMechanism, ApiError> {
    if name.is_empty() {
        return Err(unacceptable("Username must not be empty"));
    }
    if name.len() > LEN_MAX {
        return Err(unacceptable(format!("Username must not exceed {LEN_MAX} bytes")));
    }
    ScramMechanism::from_id(mechanism).ok_or_else(|| {
        ApiError::new(ErrorCode::UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism")
    })
}

fn credential(upsertion: &ScramCredentialUpsertion) -> Result<UserScramCredentialRecord, ApiError> {
    let ScramCredentialUpsertion { name, mechanism, iterations, salt, salted_password } = upsertion;
    let mechanism = check(name, *mechanism)?;
    let rounds = u32::try_from(*iterations).unwrap_or(0);
    if rounds < ITERATIONS_MIN {
        return Err(unacceptable("Too few iterations"));
    }
    if rounds > ITERATIONS_MAX {
        return Err(unacceptable("Too many iterations"));
    }
    if salt.0.len() > LEN_MAX || salted_password.0.len() > LEN_MAX {
        let message = format!("Salt and salted password must not exceed {LEN_MAX} bytes");
        return Err(unacceptable(message));
    }
    let credential =
        ScramCredential::from_salted_password(mechanism, &salted_password.0, &salt.0, rounds);
    Ok(UserScramCredentialRecord {
        name: name.clone(),
        mechanism: mechanism.id(),
        salt: credential.salt.into(),
        stored_key: credential.stored_key.into(),
        server_key: credential.server_key.into(),
        iterations: *iterations,
    })
}

fn unacceptable(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::UNACCEPTABLE_CREDENTIAL, message)
}

#[cfg(test)]
mod tests {
    use barnabas_wire::SecretBytes;

    use super::*;
    use crate::tests::Cluster;
    use crate::{Request, Response};

    fn alter(
        cluster: &mut Cluster,
        deletions: &[(&str, i8)],
        upsertions: &[(&str, i8, i32)],
    ) -> Vec<(String, ErrorCode)> {
        let bytes = |text: &'static str| SecretBytes(text.as_bytes().into());
        let deletion = |&(name, mechanism): &(&str, i8)| ScramCredentialDeletion {
            name: name.to_owned(),
            mechanism,
        };
        let upsertion =
            |&(name, mechanism, iterations): &(&str, i8, i32)| ScramCredentialUpsertion {
                name: name.to_owned(),
                mechanism,
                iterations,
                salt: bytes("salt"),
                salted_password: bytes("salted"),
            };
        let request = AlterUserScramCredentialsRequest {
            deletions: deletions.iter().map(deletion).collect(),
            upsertions: upsertions.iter().map(upsertion).collect(),
        };
        match cluster.send(&Request::AlterUserScramCredentials(request)) {
            Response::AlterUserScramCredentials(response) => {
                response.results.into_iter().map(|it| (it.user, it.error_code)).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn credentials_are_set_replaced_and_removed() {
        let mut cluster = Cluster::new(1);
        let none = |user: &str| vec![(user.to_owned(), ErrorCode::NONE)];
        assert_eq!(alter(&mut cluster, &[], &[("alice", 1, 4096)]), none("alice"));
        assert_eq!(alter(&mut cluster, &[], &[("alice", 1, 8192)]), none("alice"));
        let stored = cluster.controller.state().scram.get(1, "alice").cloned().unwrap();
        assert_eq!((stored.iterations, &stored.salt[..]), (8192, &b"salt"[..]));
        assert_eq!(stored.stored_key.len(), 32);
        assert_eq!(alter(&mut cluster, &[("alice", 1)], &[]), none("alice"));
        assert_eq!(cluster.controller.state().scram.get(1, "alice"), None);
        let repeated = alter(&mut cluster, &[("alice", 1)], &[]);
        assert_eq!(repeated, [("alice".to_owned(), ErrorCode::RESOURCE_NOT_FOUND)]);
    }

    #[test]
    fn validates_each_user_and_rejects_duplicates() {
        let mut cluster = Cluster::new(1);
        let long = "x".repeat(LEN_MAX + 1);
        let results = alter(
            &mut cluster,
            &[("twice", 1)],
            &[
                ("few", 1, 4095),
                ("many", 2, 16_385),
                ("twice", 2, 4096),
                ("other", 3, 4096),
                ("", 1, 4096),
                (&long, 1, 4096),
                ("good", 2, 16_384),
            ],
        );
        let codes: Vec<_> = results.iter().map(|(_, code)| *code).collect();
        let unacceptable = ErrorCode::UNACCEPTABLE_CREDENTIAL;
        assert_eq!(
            codes,
            [
                ErrorCode::DUPLICATE_RESOURCE,
                unacceptable,
                unacceptable,
                ErrorCode::UNSUPPORTED_SASL_MECHANISM,
                unacceptable,
                unacceptable,
                ErrorCode::NONE,
            ]
        );
        assert_eq!(cluster.records.len(), 1);
    }
}
