//! The authenticated connections of a node: who has them, what they cost, and which a revocation
//! ends. See `docs/internals/revocation.md`.

mod login;
mod sample;
mod viewer;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use barnabas_metadata::connections::ClientTraffic;
use barnabas_metadata::image::RevocationsImage;
use barnabas_runtime::Unpoisoned;

pub(crate) use self::login::{Identity, Login, Proof};
use self::sample::Sample;
pub(crate) use self::viewer::Viewer;

/// Measurements that run at once for one viewer.
const VIEWER_SAMPLES_MAX: usize = 16;
/// Measurements that run at once. Administrators are exempt.
const SAMPLES_MAX: usize = 128;

/// The registry of logins. A request takes none of its locks.
#[derive(Debug, Default)]
pub(crate) struct Logins(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    revocations: RevocationsImage,
    /// By user and by a number that is never reused.
    open: BTreeMap<(Arc<str>, u64), Arc<Login>>,
    /// The logins that have a requester, by that user.
    requested: BTreeMap<(Arc<str>, u64), Arc<Login>>,
    next_id: u64,
    samples: Vec<Weak<Sample>>,
}

/// Keeps a login in the registry.
#[derive(Debug)]
pub(crate) struct Registration {
    logins: Arc<Logins>,
    id: u64,
    pub login: Arc<Login>,
}

#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum Revoked {
    #[error("the credential is revoked: use the user's new one")]
    Credential,
    #[error("the user is blocked: ask the cluster's administrator")]
    Blocked,
}

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("too many measurements of traffic are running: retry when one has ended")]
pub(crate) struct TooManySamples;

impl Logins {
    /// Registers a login whose credential was read under the revocations `before`. Without them,
    /// the connection's certificate is checked.
    pub(crate) fn register(
        self: &Arc<Self>,
        login: Login,
        before: Option<&RevocationsImage>,
        wall_ms: i64,
    ) -> Result<Registration, Revoked> {
        let (login, mut state) = (Arc::new(login), self.0.lock().unpoisoned());
        if login.requester.iter().chain([&login.user]).any(|it| state.revocations.is_locked_out(it))
        {
            return Err(Revoked::Blocked);
        }
        let is_revoked = match (before, &login.connection.certificate) {
            (Some(before), _) => login
                .requester
                .iter()
                .chain([&login.user])
                .any(|it| before.number(it) < state.revocations.number(it)),
            (None, Some(it)) => state.revocations.rejects(&login.user, &it.serial, wall_ms),
            (None, None) => false,
        };
        // The handshake may have been long before the authentication.
        if is_revoked || login.is_rejected_by_crl() {
            return Err(Revoked::Credential);
        }
        let id = state.next_id;
        state.next_id += 1;
        state.open.insert((Arc::clone(&login.user), id), Arc::clone(&login));
        state.requested.extend(login.requester.clone().map(|it| ((it, id), Arc::clone(&login))));
        Ok(Registration { logins: Arc::clone(self), id, login })
    }

    /// Closes the connections of the users that `revocations` revoke or lock out anew. Returns
    /// each such user that had any, with their count.
    pub(crate) fn apply(&self, revocations: &RevocationsImage) -> Vec<(String, usize)> {
        let mut state = self.0.lock().unpoisoned();
        let earlier = std::mem::replace(&mut state.revocations, revocations.clone());
        let numbers = |it: &RevocationsImage, user: &str| {
            it.get(user).map_or_default(|it| (it.number, it.certificates))
        };
        let changed = revocations.changed_since(&earlier);
        let raised = changed.filter(|user| numbers(revocations, user) != numbers(&earlier, user));
        let blocked = revocations.blocks_changed_since(&earlier);
        let ended: BTreeSet<&str> =
            raised.chain(blocked.filter(|user| revocations.is_locked_out(user))).collect();
        let close = |user: &str| {
            let closed = state.of(user).map(|login| login.connection.closer.close()).count();
            (closed > 0).then(|| (user.to_owned(), closed))
        };
        ended.into_iter().filter_map(close).collect()
    }

    /// Whether a login of `user` matches. A closed one stays until its requests have stopped.
    pub(crate) fn any_of(&self, user: &str, matches: impl Fn(&Login) -> bool) -> bool {
        self.0.lock().unpoisoned().of(user).any(|login| matches(login))
    }

    /// The logins of one user or of all, by user and then by age.
    pub(crate) fn list(&self, user: Option<&str>) -> Vec<Arc<Login>> {
        let state = self.0.lock().unpoisoned();
        match user {
            Some(user) => state.of(user).cloned().collect(),
            None => state.open.values().cloned().collect(),
        }
    }

    /// The traffic of the clients that `viewer` sees during the next `interval`, including that of
    /// connections which close meanwhile.
    pub(crate) async fn measure(
        &self,
        viewer: Viewer,
        interval: Duration,
    ) -> Result<Vec<ClientTraffic>, TooManySamples> {
        let sample = self.start_sample(viewer)?;
        tokio::time::sleep(interval).await;
        let mut state = self.0.lock().unpoisoned();
        state.samples.retain(|it| !std::ptr::eq(it.as_ptr(), Arc::as_ptr(&sample)));
        let open = state.open.clone();
        drop(state);
        open.iter().for_each(|((_, id), login)| sample.add(*id, login));
        Ok(sample.rows())
    }

    fn start_sample(&self, viewer: Viewer) -> Result<Arc<Sample>, TooManySamples> {
        let mut state = self.0.lock().unpoisoned();
        state.samples.retain(|sample| sample.strong_count() > 0);
        let running = state.samples.iter().filter_map(Weak::upgrade);
        if running.filter(|it| it.viewer.is_same(&viewer)).count() >= VIEWER_SAMPLES_MAX
            || (state.samples.len() >= SAMPLES_MAX && !matches!(viewer, Viewer::All))
        {
            return Err(TooManySamples);
        }
        let open = state.open.iter().map(|((_, id), login)| (*id, &**login));
        let sample = Arc::new(Sample::new(viewer, open));
        state.samples.push(Arc::downgrade(&sample));
        Ok(sample)
    }
}

impl State {
    /// The logins that a revocation of `user` ends.
    fn of(&self, user: &str) -> impl Iterator<Item = &Arc<Login>> {
        let user = Arc::<str>::from(user);
        let keys = (Arc::clone(&user), 0)..=(user, u64::MAX);
        self.open.range(keys.clone()).chain(self.requested.range(keys)).map(|(_, login)| login)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut state = self.logins.0.lock().unpoisoned();
        state.open.remove(&(Arc::clone(&self.login.user), self.id));
        if let Some(requester) = self.login.requester.clone() {
            state.requested.remove(&(requester, self.id));
        }
        for sample in state.samples.iter().filter_map(Weak::upgrade) {
            sample.add(self.id, &self.login);
        }
    }
}
