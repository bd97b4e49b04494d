//! A rate limit that several users share.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::{TokenBucket, Window};

/// Further users get no share of their own, and wait for the debt of all.
const USERS_MAX: usize = 10_000;

/// A token bucket for all users, and one for each user's equal share of it.
///
/// A user waits only while both are overdrawn. It can therefore use what the others leave, and is
/// not delayed by them while it stays within its share.
#[derive(Debug)]
pub struct FairRate {
    window: Window,
    /// Tokens per second.
    limit: f64,
    total: TokenBucket,
    /// The users that were active in the last window, or are in debt.
    users: BTreeMap<Box<str>, Share>,
    next_sweep_ms: i64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Share {
    bucket: TokenBucket,
    used_ms: i64,
}

impl FairRate {
    /// A rate of `limit` tokens per second, with a burst of one window.
    #[must_use]
    pub fn new(window: Window, limit: f64) -> Self {
        let (total, users) = (TokenBucket::default(), BTreeMap::new());
        Self { window, limit, total, users, next_sweep_ms: i64::MIN }
    }

    /// Takes tokens, and goes into debt if necessary.
    pub fn take(&mut self, user: &str, tokens: f64, now_ms: i64) {
        self.sweep(now_ms);
        if !self.users.contains_key(user) && self.users.len() < USERS_MAX {
            self.users.insert(user.into(), Share::default());
        }
        let (window, limit, share) = (self.window, self.limit, self.share());
        if let Some(own) = self.users.get_mut(user) {
            // Using what the others have left is no debt.
            let debt = -self.total.tokens(window, limit, now_ms).min(0.0);
            own.bucket.limit_debt(window, share, debt, now_ms);
            own.bucket.take(window, share, tokens, now_ms);
            own.used_ms = now_ms;
        }
        self.total.take(window, limit, tokens, now_ms);
    }

    /// The time until `user` may continue.
    #[must_use]
    pub fn excess(&self, user: &str, now_ms: i64) -> Duration {
        let total = self.total.excess(self.window, self.limit, now_ms);
        match self.users.get(user) {
            Some(own) => total.min(own.bucket.excess(self.window, self.share(), now_ms)),
            None if self.users.len() < USERS_MAX => Duration::ZERO,
            None => total,
        }
    }

    /// Whether the users together have taken more than the rate and its burst.
    #[must_use]
    pub fn has_debt(&self, now_ms: i64) -> bool {
        self.total.tokens(self.window, self.limit, now_ms) < 0.0
    }

    /// Forgives the debt that would take longer than `max` to repay.
    pub fn limit_debt(&mut self, max: Duration, now_ms: i64) {
        self.total.limit_debt(self.window, self.limit, self.limit * max.as_secs_f64(), now_ms);
    }

    fn share(&self) -> f64 {
        self.limit / self.users.len().max(1) as f64
    }

    fn sweep(&mut self, now_ms: i64) {
        if now_ms < self.next_sweep_ms {
            return;
        }
        self.next_sweep_ms = now_ms.saturating_add(self.window.sample_ms());
        let (window, share) = (self.window, self.share());
        let has_debt = self.has_debt(now_ms);
        self.users.retain(|_, own| {
            now_ms - own.used_ms < window.length_ms()
                || has_debt && own.bucket.tokens(window, share, now_ms) < 0.0
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Window = Window { samples: 11, sample: Duration::from_secs(1) };
    const LIMIT: f64 = 1_000.0;
    const SECONDS: i64 = 2_000;

    /// Each client is a user, its tokens per request and its pause in ms. Returns each user's
    /// tokens per second and longest wait.
    fn run(clients: &[(&'static str, f64, i64)]) -> BTreeMap<&'static str, (f64, Duration)> {
        let (mut rate, mut users) = (FairRate::new(WINDOW, LIMIT), BTreeMap::new());
        let mut due_ms = vec![0; clients.len()];
        loop {
            let (at, &now_ms) = due_ms.iter().enumerate().min_by_key(|it| it.1).unwrap();
            if now_ms > SECONDS * 1_000 {
                return users;
            }
            let (user, tokens, pause_ms) = clients[at];
            rate.take(user, tokens, now_ms);
            let wait = rate.excess(user, now_ms);
            due_ms[at] += pause_ms.max(i64::try_from(wait.as_millis()).unwrap());
            let (used, longest) = users.entry(user).or_insert((0.0, Duration::ZERO));
            *used += tokens / SECONDS as f64;
            *longest = wait.max(*longest);
        }
    }

    #[test]
    fn limit_holds_for_many_clients_and_spares_quiet_user() {
        for count in [1, 10, 30] {
            let mut clients = vec![("bulk", 4_000.0, 1); count];
            clients.push(("quiet", 100.0, 1_000));
            let users = run(&clients);
            let total = users["bulk"].0 + users["quiet"].0;
            assert!((LIMIT..LIMIT * 1.1).contains(&total), "{count}: {users:?}");
            assert_eq!(users["quiet"].1, Duration::ZERO);
        }
    }

    #[test]
    fn more_clients_get_no_larger_share() {
        let mut clients = vec![("many", 1_000.0, 1); 20];
        clients.push(("one", 1_000.0, 1));
        let users = run(&clients);
        assert!(users.values().all(|it| (450.0..550.0).contains(&it.0)), "{users:?}");
    }

    #[test]
    fn debt_outlasts_window_unless_limited() {
        let mut rate = FairRate::new(WINDOW, LIMIT);
        rate.take("a", LIMIT * 111.0, 0);
        rate.take("b", 0.0, 60_000);
        assert_eq!(rate.excess("a", 60_000), Duration::from_secs(40));
        rate.limit_debt(Duration::from_secs(10), 60_000);
        assert_eq!(rate.excess("a", 60_000), Duration::from_secs(10));
    }
}
