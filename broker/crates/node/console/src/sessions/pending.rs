//! The sign-ins that a browser has started at the identity provider. No I/O.

use barnabas_runtime::machine;
use barnabas_security::sasl::Secret;
use serde::{Deserialize, Serialize};

/// How long a user may take at the provider's sign-in page.
const SIGN_IN_TIMEOUT_MS: i64 = 15 * 60_000;
/// Maximum length of the URL fragments to return to. They fit in one cookie even if fully escaped.
const FRAGMENT_BYTES_MAX: usize = 1300;
/// What a sign-in takes of that, besides its fragment.
const ENTRY_BYTES: usize = 100;
const EARLIER_MAX: usize = 3;

/// Binds a callback to the browser that started the sign-in.
#[derive(Serialize, Deserialize)]
pub(super) struct PendingSignIn {
    /// Also the nonce of the ID token.
    pub state: String,
    pub verifier: [u64; 4],
    expires_ms: i64,
    /// The view to return to. Always on the console's own page.
    pub location: String,
    /// The sign-ins of other tabs, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    earlier: Vec<Self>,
}

impl PendingSignIn {
    /// Starts a sign-in, and keeps as many of the `current` ones as fit.
    pub(super) fn new(next: Option<&str>, current: Option<Self>, now_ms: i64) -> Self {
        let fragment = next.filter(|it| {
            it.starts_with('#')
                && it.len() <= FRAGMENT_BYTES_MAX
                && it.bytes().all(|byte| byte.is_ascii_graphic())
        });
        let location = format!("/{}", fragment.unwrap_or_default());
        let (mut earlier, mut bytes) = (Self::unexpired(current, now_ms), location.len());
        earlier.truncate(EARLIER_MAX);
        earlier.retain(|it| {
            bytes += ENTRY_BYTES + it.location.len();
            bytes <= FRAGMENT_BYTES_MAX
        });
        Self {
            state: format!("{:032x}", machine::random::<u128>()),
            verifier: machine::random(),
            expires_ms: now_ms + SIGN_IN_TIMEOUT_MS,
            location,
            earlier,
        }
    }

    /// Returns the sign-in with this `state`, and the others.
    pub(super) fn take(self, state: &str, now_ms: i64) -> Option<(Self, Option<Self>)> {
        let mut all = Self::unexpired(Some(self), now_ms);
        let found = all.remove(all.iter().position(|it| Secret::new(state).is(&it.state))?);
        let mut others = all.into_iter();
        Some((found, others.next().map(|newest| Self { earlier: others.collect(), ..newest })))
    }

    fn unexpired(newest: Option<Self>, now_ms: i64) -> Vec<Self> {
        let Some(mut newest) = newest else { return Vec::new() };
        let earlier = std::mem::take(&mut newest.earlier);
        [newest].into_iter().chain(earlier).filter(|it| now_ms < it.expires_ms).collect()
    }
}
