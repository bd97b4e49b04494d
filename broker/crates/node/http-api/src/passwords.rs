//! Verifies passwords against SCRAM credentials.
//!
//! PBKDF2 takes milliseconds, so successes are cached. A cache entry is an HMAC of the password and
//! of the credential that it matched. It stops matching when that credential changes or is deleted.
//!
//! The cache must not let clients test guesses without hashing. An entry therefore serves only the
//! address that proved the password, and a wrong password from that address removes it.

use std::collections::HashMap;
use std::net::IpAddr;
use std::num::NonZero;
use std::sync::Mutex;
use std::thread::available_parallelism;
use std::time::Duration;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::hmac;
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{ITERATIONS_MIN, ScramCredential, ScramMechanism};
use tokio::sync::Semaphore;
use tokio::time::error::Elapsed;
use tokio::time::timeout;

/// Entries in each of the cache's two generations.
const GENERATION_MAX: usize = 10_000;
/// How long a request may wait for its turn to hash.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);

/// A user's credential for each enabled mechanism.
pub(crate) type UserCredentials = Vec<(ScramMechanism, Option<ScramCredential>)>;

type Fingerprint = [u8; 32];

pub(crate) struct PasswordVerifier {
    key: hmac::Key,
    /// The current and the previous generation, keyed by credential and address.
    verified: Mutex<[HashMap<Fingerprint, Fingerprint>; 2]>,
    /// Queues by hashed client address, so that one client's guesses take one place in `hashing`.
    lanes: Vec<Semaphore>,
    hashing: Semaphore,
}

impl PasswordVerifier {
    pub(crate) fn new() -> Self {
        let cores = available_parallelism().map_or(1, NonZero::get);
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, &machine::random::<[u8; 32]>()),
            verified: Mutex::default(),
            lanes: (0..=u8::MAX).map(|_| Semaphore::new(1)).collect(),
            hashing: Semaphore::new((cores / 4).max(1)),
        }
    }

    /// Whether `password` matches one of the credentials. Fails if the queue is too long.
    pub(crate) async fn verify(
        &self,
        password: &str,
        address: IpAddr,
        lookup: impl Fn() -> UserCredentials,
    ) -> Result<bool, Elapsed> {
        if self.check_cache(password, address, &lookup()) {
            return Ok(true);
        }
        let lane = &self.lanes[usize::from(self.sign(&[address.to_string().as_bytes()])[0])];
        let turn = async { (lane.acquire().await, self.hashing.acquire().await) };
        let _permits = timeout(QUEUE_TIMEOUT, turn).await?;
        // The credentials and the cache may have changed during the wait.
        let credentials = lookup();
        Ok(self.check_cache(password, address, &credentials)
            || machine::wait_for_disk(|| self.hash(password, address, &credentials)))
    }

    /// Makes all further hashing wait.
    #[cfg(test)]
    pub(crate) fn stall(&self) {
        self.hashing.forget_permits(usize::MAX);
    }

    /// Whether the password is cached. If not, evicts the user's entries for this address.
    fn check_cache(&self, password: &str, address: IpAddr, credentials: &UserCredentials) -> bool {
        let known = credentials.iter().filter_map(|(_, credential)| credential.as_ref());
        let entries: Vec<_> = known.map(|it| self.cache_entry(password, address, it)).collect();
        let [current, previous] = &mut *self.verified.lock().unpoisoned();
        if entries.iter().any(|(key, value)| current.get(key).or(previous.get(key)) == Some(value))
        {
            return true;
        }
        for (key, _) in &entries {
            current.remove(key);
            previous.remove(key);
        }
        false
    }

    fn hash(&self, password: &str, address: IpAddr, credentials: &UserCredentials) -> bool {
        let matching = credentials.iter().find_map(|(mechanism, credential)| {
            // Hash for unknown users too, or the response time would reveal which users exist.
            let credential = credential.as_ref();
            let (salt, iterations) =
                credential.map_or((&[0; 26][..], ITERATIONS_MIN), |it| (&it.salt, it.iterations));
            let actual =
                ScramCredential::new(*mechanism, password, salt, NonZero::new(iterations)?);
            credential
                .filter(|it| verify_slices_are_equal(&it.stored_key, &actual.stored_key).is_ok())
        });
        let Some(credential) = matching else { return false };
        let (key, value) = self.cache_entry(password, address, credential);
        let [current, previous] = &mut *self.verified.lock().unpoisoned();
        if current.len() >= GENERATION_MAX {
            *previous = std::mem::take(current);
        }
        current.insert(key, value);
        true
    }

    fn cache_entry(
        &self,
        password: &str,
        address: IpAddr,
        credential: &ScramCredential,
    ) -> (Fingerprint, Fingerprint) {
        let ScramCredential { salt, stored_key, iterations, .. } = credential;
        let address = address.to_string();
        let key = self.sign(&[salt, stored_key, &iterations.to_be_bytes(), address.as_bytes()]);
        (key, self.sign(&[key.as_slice(), password.as_bytes()]))
    }

    fn sign(&self, parts: &[&[u8]]) -> Fingerprint {
        let mut context = hmac::Context::with_key(&self.key);
        for part in parts {
            context.update(&part.len().to_be_bytes());
            context.update(part);
        }
        let mut fingerprint = Fingerprint::default();
        fingerprint.copy_from_slice(context.sign().as_ref());
        fingerprint
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn cache_serves_one_address_until_a_wrong_guess() {
        let (verifier, mechanism) = (PasswordVerifier::new(), ScramMechanism::Sha256);
        let credential = ScramCredential::new(mechanism, "right", b"salt", NonZero::<u32>::MIN);
        let lookup = || vec![(mechanism, Some(credential.clone()))];
        let verify =
            |password, host: u8| verifier.verify(password, [127, 0, 0, host].into(), lookup);
        assert_eq!((verify("wrong", 1).await, verify("right", 1).await), (Ok(false), Ok(true)));
        verifier.stall();
        assert!(verify("right", 2).await.is_err());
        assert!(verify("wrong", 2).await.is_err());
        assert_eq!(verify("right", 1).await, Ok(true));
        assert!(verify("wrong", 1).await.is_err());
        assert!(verify("right", 1).await.is_err());
    }
}
