//! Computes the SCRAM credentials that Kafka gets for new passwords.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use barnabas_security::sasl::{ScramMechanism, random_text};
use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::ScramCredentialUpsertion;
use tokio::task::spawn_blocking;

use super::password::Password;

/// By name in Kafka.
pub(super) type Credentials = BTreeMap<String, ScramCredentialUpsertion>;
/// A user, and the password that Kafka is to learn for a mechanism.
pub(super) type Lesson = (String, ScramMechanism, Password);

/// Begins at once, on a thread of its own: each takes milliseconds, and the operator has one thread
/// for all that it asks others meanwhile.
pub(super) fn compute(lessons: Vec<Lesson>) -> impl Future<Output = Credentials> {
    let computed = (!lessons.is_empty())
        .then(|| spawn_blocking(|| lessons.into_iter().map(credential).collect::<Credentials>()));
    async move {
        match computed {
            // The thread ends early only when the operator does.
            Some(computed) => computed.await.unwrap_or_default(),
            None => Credentials::new(),
        }
    }
}

/// Never the password itself.
fn credential((name, mechanism, password): Lesson) -> (String, ScramCredentialUpsertion) {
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
