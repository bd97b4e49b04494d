//! Parses `--add-scram`, which defines a cluster's initial users in the syntax of
//! `kafka-storage.sh` (`ScramParser`).

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use barnabas_metadata::record::{MetadataRecord, UserScramCredentialRecord};
use barnabas_runtime::machine;
use barnabas_security::sasl::{
    ITERATIONS_MAX, ITERATIONS_MIN, ScramCredential, ScramMechanism, Secret, random_text,
};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use thiserror::Error;

/// An invalid `--add-scram` value. Messages never include the password.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum AddScramError {
    /// The syntax or mechanism is invalid.
    #[error(
        "expected SCRAM-SHA-256=[name=alice,password=…] or SCRAM-SHA-512=[name=alice,password=…]"
    )]
    Syntax,
    /// A required field is missing.
    #[error("{0} is missing")]
    Missing(&'static str),
    /// A field is unknown.
    #[error("{0} is unknown: expected name, password, iterations, salt, saltedpassword")]
    Unknown(String),
    /// The iteration count is invalid or out of range.
    #[error("iterations must be a number from {ITERATIONS_MIN} to {ITERATIONS_MAX}")]
    Iterations,
    /// A field is not valid base64.
    #[error("{0} must be base64")]
    Base64(&'static str),
}

/// Parses a credential into its metadata record.
pub(crate) fn record(argument: &Secret) -> Result<MetadataRecord, AddScramError> {
    let (mechanism, body) =
        argument.reveal().trim().split_once('=').ok_or(AddScramError::Syntax)?;
    let mechanism = ScramMechanism::ALL.into_iter().find(|candidate| candidate.name() == mechanism);
    let mechanism = mechanism.ok_or(AddScramError::Syntax)?;
    let body = body.strip_prefix('[').and_then(|body| body.strip_suffix(']'));
    let mut parts = parts(body.ok_or(AddScramError::Syntax)?)?;
    let name = parts.remove("name").ok_or(AddScramError::Missing("name"))?.to_owned();
    let iterations = match parts.remove("iterations") {
        None => ITERATIONS_MIN,
        Some(text) => text.parse().map_err(|_| AddScramError::Iterations)?,
    };
    let rounds = NonZeroU32::new(iterations)
        .filter(|_| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&iterations))
        .ok_or(AddScramError::Iterations)?;
    let salt = parts.remove("salt").map(|text| decode("salt", text)).transpose()?;
    let salted = parts.remove("saltedpassword");
    let credential = match (parts.remove("password"), salted) {
        (Some(password), _) => {
            ScramCredential::new(mechanism, password, &salt.unwrap_or_else(new_salt), rounds)
        }
        (None, Some(salted)) => {
            let salted = decode("saltedpassword", salted)?;
            let salt = salt.ok_or(AddScramError::Missing("salt"))?;
            ScramCredential::from_salted_password(mechanism, &salted, &salt, iterations)
        }
        (None, None) => return Err(AddScramError::Missing("password")),
    };
    if let Some((unknown, _)) = parts.pop_first() {
        return Err(AddScramError::Unknown(unknown.to_owned()));
    }
    Ok(credential_record(name, mechanism, credential))
}

/// The record of a password, with a random salt and the default number of iterations.
pub(crate) fn password_record(
    mechanism: ScramMechanism,
    name: &str,
    password: &str,
) -> MetadataRecord {
    let iterations = NonZeroU32::new(ITERATIONS_MIN).unwrap_or(NonZeroU32::MIN);
    let credential = ScramCredential::new(mechanism, password, &new_salt(), iterations);
    credential_record(name.to_owned(), mechanism, credential)
}

fn credential_record(
    name: String,
    mechanism: ScramMechanism,
    credential: ScramCredential,
) -> MetadataRecord {
    UserScramCredentialRecord {
        name,
        mechanism: mechanism.id(),
        // At most `ITERATIONS_MAX`.
        iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
        salt: credential.salt.into(),
        stored_key: credential.stored_key.into(),
        server_key: credential.server_key.into(),
    }
    .into()
}

fn new_salt() -> Vec<u8> {
    random_text(&machine::random::<[u8; 26]>()).into_bytes()
}

/// Parses comma-separated `name=value` pairs. Values may be quoted.
fn parts(body: &str) -> Result<BTreeMap<&str, &str>, AddScramError> {
    let part = |part| {
        let (name, value): (&str, &str) =
            str::split_once(part, '=').ok_or(AddScramError::Syntax)?;
        let quoted = value.strip_prefix('"').and_then(|value| value.strip_suffix('"'));
        Ok((name, quoted.unwrap_or(value)))
    };
    body.split(',').map(part).collect()
}

fn decode(name: &'static str, text: &str) -> Result<Vec<u8>, AddScramError> {
    STANDARD.decode(text).map_err(|_| AddScramError::Base64(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn credential(text: &str) -> Result<UserScramCredentialRecord, AddScramError> {
        match record(&Secret::new(text))? {
            MetadataRecord::UserScramCredential(record) => Ok(record),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn derives_credentials_from_passwords() {
        let plain = "SCRAM-SHA-256=[name=alice,password=\"p=q\",salt=c2FsdA==,iterations=8192]";
        let record = credential(plain).unwrap();
        assert_eq!((record.name.as_str(), record.mechanism), ("alice", 1));
        assert_eq!((record.iterations, &record.salt[..]), (8192, &b"salt"[..]));
        let mechanism = ScramMechanism::Sha256;
        let rounds = NonZeroU32::new(8192).unwrap();
        let salted = STANDARD.encode(mechanism.salted_password("p=q", b"salt", rounds));
        let same = format!(
            "SCRAM-SHA-256=[name=alice,saltedpassword={salted},salt=c2FsdA==,iterations=8192]"
        );
        assert_eq!(credential(&same).unwrap(), record);
        let random = "SCRAM-SHA-512=[name=alice,password=p]";
        assert_ne!(credential(random).unwrap().salt, credential(random).unwrap().salt);
    }

    #[test]
    fn rejects_invalid_credentials() {
        let error = |text: &str| credential(text).unwrap_err();
        assert_eq!(error("alice:secret"), AddScramError::Syntax);
        assert_eq!(error("SCRAM-SHA-1=[name=a,password=b]"), AddScramError::Syntax);
        assert_eq!(error("SCRAM-SHA-256=name=a"), AddScramError::Syntax);
        assert_eq!(error("SCRAM-SHA-256=[password=b]"), AddScramError::Missing("name"));
        assert_eq!(error("SCRAM-SHA-256=[name=a]"), AddScramError::Missing("password"));
        let few = "SCRAM-SHA-256=[name=a,password=b,iterations=1]";
        assert_eq!(error(few), AddScramError::Iterations);
        let saltless = "SCRAM-SHA-256=[name=a,saltedpassword=YQ==]";
        assert_eq!(error(saltless), AddScramError::Missing("salt"));
        let unknown = "SCRAM-SHA-256=[name=a,password=b,user=c]";
        assert_eq!(error(unknown), AddScramError::Unknown("user".to_owned()));
    }
}
