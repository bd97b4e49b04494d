//! Computes SCRAM credentials for new passwords.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use barnabas_security::sasl::{ScramMechanism, random_text};
use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::ScramCredentialUpsertion;
use tokio::task::spawn_blocking;

use super::password::Password;

/// SCRAM credentials by Kafka user name.
pub(super) type Credentials = BTreeMap<String, ScramCredentialUpsertion>;
/// A user name, SCRAM mechanism and password to set in Kafka.
pub(super) type PasswordUpdate = (String, ScramMechanism, Password);

/// Starts immediately on a blocking thread. Each credential takes milliseconds and would stall the
/// single-threaded runtime.
pub(super) fn compute(password_updates: Vec<PasswordUpdate>) -> impl Future<Output = Credentials> {
    let computed = (!password_updates.is_empty()).then(|| {
        spawn_blocking(|| password_updates.into_iter().map(credential).collect::<Credentials>())
    });
    async move {
        match computed {
            // The task is cancelled only at shutdown.
            Some(computed) => computed.await.unwrap_or_default(),
            None => Credentials::new(),
        }
    }
}

/// Salts and hashes the password. The plaintext is never sent.
fn credential((name, mechanism, password): PasswordUpdate) -> (String, ScramCredentialUpsertion) {
    let salt = random_text(&rand::random::<[u8; 26]>()).into_bytes();
    let iterations = NonZeroU32::new(password.iterations()).unwrap_or(NonZeroU32::MIN);
    let salted = mechanism.salted_password(password.text.reveal(), &salt, iterations);
    let credential = ScramCredentialUpsertion {
        name: name.clone(),
        mechanism: mechanism.id(),
        iterations: i32::try_from(iterations.get()).unwrap_or(i32::MAX),
        salt: SecretBytes(salt.into()),
        salted_password: SecretBytes(salted.into()),
    };
    (name, credential)
}
