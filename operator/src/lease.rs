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
mod timings;

pub(crate) use timings::{LeaseTimings, TimingsError};

use decision::{LeaseAction, ObservedLease, decide, released, renewed};

/// Interval between attempts to acquire the lease or retry a renewal.
const RETRY_PERIOD: Duration = Duration::from_millis(500);
/// Timeout of the release at shutdown.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// A lease that stays free for this long has no candidates left, since a handover is faster.
const HANDOVER_MAX: Duration = Duration::from_secs(3);
/// Time allowed for an operator to shut down and for an unreleased lease to expire.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(30);

/// A running operator still holds the lease.
#[derive(Debug, thiserror::Error)]
#[error(
    "operator {holder} is running (it holds the lease {name}) and would undo this: remove it first"
)]
pub(crate) struct LeaseHeldError {
    holder: String,
    name: String,
}

/// A candidate in a leader election.
pub(crate) struct Election {
    api: Api<Lease>,
    name: String,
    identity: String,
    timings: LeaseTimings,
}

impl Election {
    /// Uses the lease `name` in `namespace`.
    #[must_use]
    pub(crate) fn new(client: Client, namespace: &str, name: &str, identity: &str) -> Self {
        let api = Api::namespaced(client, namespace);
        Self {
            api,
            name: name.to_owned(),
            identity: identity.to_owned(),
            timings: LeaseTimings::DEFAULT,
        }
    }

    /// Replaces the default timings.
    #[must_use]
    pub(crate) fn with_timings(self, timings: LeaseTimings) -> Self {
        Self { timings, ..self }
    }

    /// Waits until this process holds the lease, and returns the acquisition time.
    pub(crate) async fn acquire(&self) -> Instant {
        let mut observed = ObservedLease::default();
        loop {
            if let (true, sent_at) = self.acquire_or_renew(&mut observed).await {
                return sent_at;
            }
            sleep(RETRY_PERIOD).await;
        }
    }

    /// Keeps renewing the lease, last renewed at `last`. Returns when the lease is lost or the
    /// renew deadline passes, even during a request.
    pub(crate) async fn hold(&self, mut last: Instant) {
        let (deadline, interval) = (self.timings.renew_deadline(), self.timings.renew_interval());
        while let Ok((true, renewed)) =
            timeout_at(last + deadline, self.renew(last + interval)).await
        {
            last = renewed;
        }
    }

    /// Renews the lease at `at` or as soon as possible afterwards.
    async fn renew(&self, at: Instant) -> (bool, Instant) {
        sleep_until(at).await;
        self.acquire_or_renew(&mut ObservedLease::default()).await
    }

    /// Releases the lease, so that the next leader need not wait for it to expire.
    pub(crate) async fn release(&self) {
        let result = async {
            if let Some(lease) = self.api.get_opt(&self.name).await?
                && let Some(lease) = released(lease, &self.identity)
            {
                self.api.replace(&self.name, &PostParams::default(), &lease).await?;
            }
            Ok::<(), kube::Error>(())
        };
        if let Err(error) = within(RELEASE_TIMEOUT, result).await {
            tracing::warn!(error = error_text(&error), "failed to release the lease");
        }
    }

    /// Waits until no operator holds the lease.
    ///
    /// # Errors
    ///
    /// Fails if an API request fails. The inner error means that the lease is still held.
    pub(crate) async fn wait_until_free(&self) -> kube::Result<Result<(), LeaseHeldError>> {
        let (start, mut observed, mut free_since) =
            (Instant::now(), ObservedLease::default(), None);
        loop {
            let found = self.api.get_opt(&self.name).await?;
            let now = Instant::now();
            let unchanged = observed.unchanged(found.as_ref(), now);
            if decide(found.as_ref(), &self.identity, unchanged) != LeaseAction::Wait {
                if now - *free_since.get_or_insert(now) >= HANDOVER_MAX {
                    return Ok(Ok(()));
                }
            } else if now - start >= SHUTDOWN_TIMEOUT {
                let holder = found.and_then(|lease| lease.spec?.holder_identity);
                let holder = holder.unwrap_or_default();
                return Ok(Err(LeaseHeldError { holder, name: self.name.clone() }));
            } else {
                free_since = None;
            }
            sleep(RETRY_PERIOD).await;
        }
    }

    /// Acquires or renews the lease if possible. Returns whether this process holds it and when the
    /// request was sent, since the lease runs from then however late the response is. Retries on
    /// errors and logs each new error once.
    async fn acquire_or_renew(&self, observed: &mut ObservedLease) -> (bool, Instant) {
        let (timeout, mut logged) = (self.timings.attempt_timeout(), None);
        loop {
            let sent_at = Instant::now();
            let failure = match within(timeout, self.try_acquire(observed)).await {
                Ok(Some(held)) => return (held, sent_at),
                Ok(None) => None,
                Err(error) => Some(error_text(&error)),
            };
            if failure.is_some() && failure != logged {
                tracing::warn!(error = failure, "failed to acquire or renew the lease; retrying");
                logged = failure;
            }
            sleep(RETRY_PERIOD).await;
        }
    }

    /// Makes one attempt and returns whether this process holds the lease, or `None` on a conflict.
    async fn try_acquire(&self, observed: &mut ObservedLease) -> kube::Result<Option<bool>> {
        let found = self.api.get_opt(&self.name).await?;
        let unchanged = observed.unchanged(found.as_ref(), Instant::now());
        let now = Timestamp::now();
        let seconds = self.timings.duration_seconds();
        let desired = renewed(found.clone(), &self.name, &self.identity, seconds, now);
        let result = match decide(found.as_ref(), &self.identity, unchanged) {
            LeaseAction::Wait => return Ok(Some(false)),
            LeaseAction::Create => self.api.create(&PostParams::default(), &desired).await,
            LeaseAction::Replace => {
                self.api.replace(&self.name, &PostParams::default(), &desired).await
            }
        };
        match result {
            Ok(_) => Ok(Some(true)),
            // Another candidate won, or an earlier request of this process arrived late.
            Err(kube::Error::Api(status)) if status.code == 409 => Ok(None),
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use kube::Config;
    use serde_json::json;
    use tokio::net::TcpListener;

    use super::*;
    use crate::fake::FakeApi;

    #[tokio::test(start_paused = true)]
    async fn leader_steps_down_before_expiry_despite_slow_responses() {
        let timings = LeaseTimings::DEFAULT;
        let (attempt, deadline) = (timings.attempt_timeout(), timings.renew_deadline());
        for silence in [Duration::ZERO, attempt.saturating_sub(RETRY_PERIOD), attempt * 10] {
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
            let start = Instant::now();
            Election::new(client, "kafka", "operator", "a").hold(start).await;
            let held = start.elapsed();
            assert!(held >= deadline && held < deadline + RETRY_PERIOD, "{held:?}");
            server.abort();
        }
    }

    /// Maps elapsed seconds to the lease's holder and renew time.
    type LeaseScript = fn(u64) -> (&'static str, u64);

    async fn becomes_free(script: LeaseScript) -> bool {
        let (api, start) = (FakeApi::default(), Instant::now());
        api.set_hook(move |_| {
            let (holder, renewed) = script(start.elapsed().as_secs());
            Some(Ok(json!({
                "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                "metadata": {"name": "operator"},
                "spec": {
                    "holderIdentity": holder, "leaseDurationSeconds": 15,
                    "renewTime": format!("2026-11-21T12:00:{renewed:02}.000000Z"),
                },
            })))
        });
        Election::new(api.client(), "kafka", "operator", "")
            .wait_until_free()
            .await
            .unwrap()
            .is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn detects_when_all_operators_have_exited() {
        assert!(becomes_free(|_| ("", 0)).await, "no holder");
        assert!(becomes_free(|now| (if now < 7 { "a" } else { "" }, now / 5)).await, "released");
        assert!(becomes_free(|now| ("a", now.min(7) / 5)).await, "holder killed");
        assert!(!becomes_free(|now| ("a", now / 5)).await, "holder still running");
        let next = |now| (["a", "", "b"][usize::from(now > 4) + usize::from(now > 5)], now / 5);
        assert!(!becomes_free(next).await, "new leader");
    }
}
