//! Refusals of the API server: how soon to retry, and what to report.

use std::collections::BTreeMap;
use std::iter::{Chain, Once, once};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use kube::core::Status;
use tokio::time::Instant;

use crate::condition::Health;
use crate::k8s::api_server::asked_to_wait;
use crate::key::Key;
use crate::poison::Unpoisoned;

/// The first pause after a failure.
const FIRST: Duration = Duration::from_secs(2);
/// No pause is longer: brokers have to be looked at, too.
const LAST: Duration = super::AT_REST;
/// How long the API server, or a webhook that it asks, may need to start.
const STARTING_MAX: Duration = Duration::from_secs(60);

/// The clusters whose passes fail.
#[derive(Debug, Default)]
pub(crate) struct Failures(Mutex<BTreeMap<Key, Failing>>);

#[derive(Debug)]
struct Failing {
    since: Instant,
    delays: Chain<Once<Duration>, ExponentialBackoff>,
    /// When the API server wants to be asked again at the earliest, if it says so.
    asked: Option<Instant>,
    /// When the next pass is due, and for which generation of the resource.
    next: Option<(Instant, Option<i64>)>,
}

impl Failing {
    fn new(now: Instant) -> Self {
        let backoff = ExponentialBuilder::new()
            .with_min_delay(FIRST)
            .with_max_delay(LAST)
            .without_max_times();
        // The first delay is used twice before it starts to double.
        let delays = once(FIRST).chain(backoff.build());
        Self { since: now, delays, asked: None, next: None }
    }
}

impl Failures {
    /// Notes what the API server refused a pass with. Answers with how long every pass has failed.
    pub(crate) fn note(&self, key: &Key, answer: &Status) -> Duration {
        let now = Instant::now();
        let mut clusters = self.clusters();
        let failing = clusters.entry(key.clone()).or_insert_with(|| Failing::new(now));
        failing.asked = asked_to_wait(answer).map(|pause| now + pause).max(failing.asked);
        now - failing.since
    }

    /// Returns the next retry delay: exponential backoff, or `Retry-After` if that is longer.
    pub(crate) fn pause(&self, key: &Key, generation: Option<i64>) -> Duration {
        let now = Instant::now();
        let mut clusters = self.clusters();
        let failing = clusters.entry(key.clone()).or_insert_with(|| Failing::new(now));
        let asked = failing.asked.take().map_or(Duration::ZERO, |until| until - now);
        let pause = failing.delays.next().unwrap_or(LAST).max(asked);
        failing.next = Some((now + pause, generation));
        pause
    }

    /// How long a pass has to wait if it was triggered early, for example by the status that
    /// reported the failure. A changed spec does not wait.
    pub(crate) fn too_early(&self, key: &Key, generation: Option<i64>) -> Option<Duration> {
        let (due, about) = self.clusters().get(key)?.next?;
        let rest = due.saturating_duration_since(Instant::now());
        (about == generation && !rest.is_zero()).then_some(rest)
    }

    /// Notes that a pass did not fail, or that the cluster is gone.
    pub(crate) fn end(&self, key: &Key) {
        self.clusters().remove(key);
    }

    fn clusters(&self) -> MutexGuard<'_, BTreeMap<Key, Failing>> {
        self.0.lock().unpoisoned()
    }
}

/// Whether more than one pass has failed.
#[must_use]
pub(super) fn repeats(lasting: Duration) -> bool {
    lasting >= FIRST
}

/// How a cluster stands that the API server refuses something, in the words of `message`.
#[must_use]
pub(super) fn health(answer: &Status, message: &str, lasting: Duration) -> Health {
    if is_final(answer.code) || lasting > STARTING_MAX {
        Health::stalled("Refused", message)
    } else {
        Health::reconciling("TryingAgain", format!("{message}; trying again"))
    }
}

/// Whether trying again changes nothing before somebody else has changed something. Admission rules
/// choose their codes themselves.
#[must_use]
pub(super) fn is_final(code: u16) -> bool {
    (400..500).contains(&code) && !matches!(code, 401 | 404 | 408 | 409 | 410 | 429)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn answer(code: u16) -> Status {
        Status { code, ..Status::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_while_everything_fails() {
        let failures = Failures::default();
        let key = Key { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let mut pauses = Vec::new();
        for _ in 0..6 {
            let pause = failures.pause(&key, Some(1));
            pauses.push(pause.as_secs());
            assert_eq!(failures.too_early(&key, Some(1)), Some(pause), "its own status begins it");
            assert_eq!(failures.too_early(&key, Some(2)), None, "the spec was changed");
            tokio::time::advance(pause).await;
            assert_eq!(failures.too_early(&key, Some(1)), None);
        }
        assert_eq!(pauses, [2, 2, 4, 8, 10, 10]);
        failures.end(&key);
        assert_eq!(failures.note(&key, &answer(503)), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn an_api_server_that_asks_for_a_pause_gets_it_once() {
        let failures = Failures::default();
        let key = Key { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let busy = json!({"code": 429, "details": {"retryAfterSeconds": 30}});
        failures.note(&key, &serde_json::from_value(busy).unwrap());
        // The status that reports it is refused, too.
        failures.note(&key, &answer(429));
        assert_eq!(failures.pause(&key, Some(1)), Duration::from_secs(30));
        assert_eq!(failures.pause(&key, Some(1)), FIRST);
    }

    #[test]
    fn what_admission_denies_stalls_at_once_and_what_is_away_after_a_while() {
        let reported = |code: u16, seconds: u64| {
            let health = health(&answer(code), "no", Duration::from_secs(seconds));
            (health.stalled.is_some(), health.message)
        };
        for code in [400, 403, 406, 422] {
            assert_eq!(reported(code, 0), (true, "no".to_owned()), "{code}");
        }
        for code in [401, 409, 429, 500, 503] {
            assert_eq!(reported(code, 10), (false, "no; trying again".to_owned()), "{code}");
            assert_eq!(reported(code, 61), (true, "no".to_owned()), "{code}");
        }
    }
}
