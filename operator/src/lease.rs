//! Leader election on a `coordination.k8s.io/v1` Lease: one operator acts, the others wait.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use kube::Client;
use kube::api::{Api, PostParams};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::event::error_text;
use crate::k8s::api_server::within;

mod decision;

use decision::{Sight, Step, decide, released, renewed};

/// How long a lease holds without being renewed: what a crash costs.
const LEASE_SECONDS: i32 = 15;
/// How often the holder renews it.
const RENEW_EVERY: Duration = Duration::from_secs(5);
/// How often others look whether it is free, and the holder tries again.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How long one try may take: a request that hangs is given up for the next.
const TRY_MAX: Duration = Duration::from_secs(2);
/// A holder that has not renewed for so long stops acting before others may start.
const GIVE_UP_AFTER: Duration = Duration::from_secs(10);

/// How long a lease has to be free before all operators are gone: they take turns faster.
const TURN_MAX: Duration = Duration::from_secs(3);
/// How long an operator may take to end: its last passes, and its lease if it did not give that up.
const END_MAX: Duration = Duration::from_secs(30);

/// Somebody holds the lease and keeps it.
#[derive(Debug, thiserror::Error)]
#[error(
    "operator {holder} is running (it holds the lease {name}) and would undo this: remove it first"
)]
pub struct Held {
    holder: String,
    name: String,
}

/// The lease, and who wants it.
pub(crate) struct Election {
    api: Api<Lease>,
    name: String,
    identity: String,
}

impl Election {
    /// An election by the lease `name` in `namespace`.
    #[must_use]
    pub(crate) fn new(client: Client, namespace: &str, name: &str, identity: &str) -> Self {
        let api = Api::namespaced(client, namespace);
        Self { api, name: name.to_owned(), identity: identity.to_owned() }
    }

    /// Returns once this process holds the lease, with the time from which on it does.
    pub(crate) async fn win(&self) -> Instant {
        let mut sight = Sight::default();
        loop {
            if let (true, asked_at) = self.ask(&mut sight).await {
                return asked_at;
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Renews the lease, which was renewed `last`; returns when it is lost or others may soon take
    /// it, also while a request is under way.
    pub(crate) async fn hold(&self, mut last: Instant) {
        while let Ok((true, renewed)) =
            timeout_at(last + GIVE_UP_AFTER, self.renew(last + RENEW_EVERY)).await
        {
            last = renewed;
        }
    }

    /// Renews the lease at that time, or as soon as it can. Answers as `ask` does.
    async fn renew(&self, at: Instant) -> (bool, Instant) {
        sleep_until(at).await;
        self.ask(&mut Sight::default()).await
    }

    /// Gives the lease up, so that another process need not wait for it to run out.
    pub(crate) async fn release(&self) {
        let result = async {
            if let Some(lease) = self.api.get_opt(&self.name).await?
                && let Some(lease) = released(lease, &self.identity)
            {
                self.api.replace(&self.name, &PostParams::default(), &lease).await?;
            }
            Ok::<(), kube::Error>(())
        };
        if let Err(error) = within(TRY_MAX, result).await {
            tracing::warn!(error = error_text(&error), "lease not released");
        }
    }

    /// Waits for those that hold the lease to end.
    ///
    /// # Errors
    /// They do not, or the API server does not say.
    pub(crate) async fn ended(&self) -> kube::Result<Result<(), Held>> {
        let (begun, mut sight, mut free_since) = (Instant::now(), Sight::default(), None);
        loop {
            let found = self.api.get_opt(&self.name).await?;
            let now = Instant::now();
            let unchanged = sight.unchanged(found.as_ref(), now);
            if decide(found.as_ref(), &self.identity, unchanged) != Step::Wait {
                if now - *free_since.get_or_insert(now) >= TURN_MAX {
                    return Ok(Ok(()));
                }
            } else if now - begun >= END_MAX {
                let holder = found.and_then(|lease| lease.spec?.holder_identity);
                let holder = holder.unwrap_or_default();
                return Ok(Err(Held { holder, name: self.name.clone() }));
            } else {
                free_since = None;
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Takes or renews the lease if that is allowed. Answers with whether this process holds it,
    /// and when that was asked: the lease runs from then on, however late the answer is. Tries
    /// again until there is an answer, and logs once for each reason why there is none.
    async fn ask(&self, sight: &mut Sight) -> (bool, Instant) {
        let mut logged = None;
        loop {
            let asked_at = Instant::now();
            let failure = match within(TRY_MAX, self.take(sight)).await {
                Ok(Some(held)) => return (held, asked_at),
                Ok(None) => None,
                Err(error) => Some(error_text(&error)),
            };
            if failure.is_some() && failure != logged {
                tracing::warn!(error = failure, "lease not taken or renewed, trying again");
                logged = failure;
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Takes or renews the lease if that is allowed; whether this process holds it then. `None` if
    /// that has to be looked up again.
    async fn take(&self, sight: &mut Sight) -> kube::Result<Option<bool>> {
        let found = self.api.get_opt(&self.name).await?;
        let unchanged = sight.unchanged(found.as_ref(), Instant::now());
        let now = Timestamp::now();
        let wanted = renewed(found.clone(), &self.name, &self.identity, LEASE_SECONDS, now);
        let result = match decide(found.as_ref(), &self.identity, unchanged) {
            Step::Wait => return Ok(Some(false)),
            Step::Create => self.api.create(&PostParams::default(), &wanted).await,
            Step::Replace => self.api.replace(&self.name, &PostParams::default(), &wanted).await,
        };
        match result {
            Ok(_) => Ok(Some(true)),
            // Somebody else was faster, or an earlier try of this process was late.
            Err(kube::Error::Api(status)) if status.code == 409 => Ok(None),
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use kube::Config;
    use serde_json::{Value, json};
    use tokio::net::TcpListener;
    use warp::Filter;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_holder_stops_before_others_may_start_however_slow_the_answers_are() {
        for silence in [Duration::ZERO, TRY_MAX - LOOK_EVERY, TRY_MAX * 10] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = format!("http://{}", listener.local_addr().unwrap());
            let server = tokio::spawn(async move {
                loop {
                    let connection = listener.accept().await.unwrap();
                    tokio::spawn(async move {
                        sleep(silence).await;
                        drop(connection);
                    });
                }
            });
            let client = Client::try_from(Config::new(address.parse().unwrap())).unwrap();
            let begun = Instant::now();
            Election::new(client, "kafka", "operator", "a").hold(begun).await;
            let held = begun.elapsed();
            assert!(held >= GIVE_UP_AFTER && held < GIVE_UP_AFTER + LOOK_EVERY, "{held:?}");
            server.abort();
        }
    }

    /// A lease as it is read after some seconds: who holds it, and when that was renewed.
    type Played = fn(u64) -> (&'static str, u64);

    async fn is_let_go(played: Played) -> bool {
        let begun = Instant::now();
        let lease = warp::any().map(move || {
            let (holder, renewed) = played(begun.elapsed().as_secs());
            let lease: Value = json!({
                "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                "metadata": {"name": "operator"},
                "spec": {
                    "holderIdentity": holder, "leaseDurationSeconds": LEASE_SECONDS,
                    "renewTime": format!("2026-11-21T12:00:{renewed:02}.000000Z"),
                },
            });
            warp::reply::json(&lease)
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(warp::serve(lease).incoming(listener).run());
        let client = Client::try_from(Config::new(address.parse().unwrap())).unwrap();
        Election::new(client, "kafka", "operator", "").ended().await.unwrap().is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn only_operators_that_end_are_taken_for_gone() {
        assert!(is_let_go(|_| ("", 0)).await, "nobody holds it");
        assert!(is_let_go(|now| (if now < 7 { "a" } else { "" }, now / 5)).await, "it gives it up");
        assert!(is_let_go(|now| ("a", now.min(7) / 5)).await, "it was killed");
        assert!(!is_let_go(|now| ("a", now / 5)).await, "it goes on");
        let next = |now| (["a", "", "b"][usize::from(now > 4) + usize::from(now > 5)], now / 5);
        assert!(!is_let_go(next).await, "another takes over");
    }
}
