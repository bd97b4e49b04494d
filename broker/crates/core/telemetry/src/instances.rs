//! The clients that send metrics, and how often they may.

use std::net::SocketAddr;

use barnabas_quotas::Recent;
use barnabas_wire::{ErrorCode, Uuid};

use crate::{Client, Subscription, Subscriptions};

/// How long a client is remembered at least, ms: the longest interval.
const LASTS_MS: i64 = 3_600_000;
/// The last of the codecs of records, which metrics are compressed with, too.
const LAST_CODEC: i8 = 4;

/// The client instances that were seen lately, with what they may do next.
#[derive(Debug)]
pub struct Instances {
    subscriptions: Subscriptions,
    /// Counts changes of the subscriptions.
    version: u64,
    /// By connection: a client that connects anew begins anew.
    seen: Recent<(Uuid, SocketAddr), Option<Instance>>,
    max_bytes: usize,
}

/// A push without its metrics.
#[derive(Clone, Copy, Debug)]
pub struct Push {
    /// What the client believes to be asked for.
    pub subscription_id: i32,
    /// Whether it is the client's last push.
    pub is_terminating: bool,
    /// The codec of its metrics.
    pub codec: i8,
    /// The size of its metrics, as they came.
    pub bytes: usize,
}

#[derive(Debug)]
struct Instance {
    version: u64,
    subscription_id: i32,
    interval_ms: i64,
    /// When it last asked for its subscription or sent metrics, and did not come too early.
    last_ms: Option<i64>,
    /// Whether it has sent nothing since it asked.
    has_asked: bool,
    is_terminating: bool,
    /// The error code of its last push; none after it has received a subscription.
    last_error: ErrorCode,
}

impl Instances {
    /// None yet. `max_bytes` is the largest push.
    #[must_use]
    pub fn new(max_bytes: usize) -> Self {
        let subscriptions = Subscriptions::default();
        Self { subscriptions, version: 0, seen: Recent::default(), max_bytes }
    }

    /// Takes over other subscriptions: clients may ask for theirs at once.
    pub fn subscribe(&mut self, subscriptions: Subscriptions) {
        self.subscriptions = subscriptions;
        self.version += 1;
    }

    /// How many are remembered.
    #[must_use]
    pub fn len(&self) -> usize {
        self.seen.len()
    }

    /// Whether none is.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.seen.is_empty()
    }

    /// What a client is asked for.
    ///
    /// # Errors
    /// `THROTTLING_QUOTA_EXCEEDED` if it asks too early, unless its last error requires a new
    /// subscription.
    pub fn ask(&mut self, client: &Client<'_>, now_ms: i64) -> Result<Subscription, ErrorCode> {
        let instance = self.instance(client, now_ms);
        if !instance.is_due(now_ms) && !instance.has_to_ask() {
            return Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED);
        }
        // Apache Kafka forgets who had to ask, and refuses the next metrics if they come early.
        (instance.last_ms, instance.has_asked) = (Some(now_ms), true);
        instance.last_error = ErrorCode::NONE;
        Ok(self.subscriptions.of(client))
    }

    /// Whether the metrics of a push are taken.
    ///
    /// # Errors
    /// The error code for the client.
    pub fn push(&mut self, client: &Client<'_>, push: Push, now_ms: i64) -> Result<(), ErrorCode> {
        if [Uuid::ZERO, Uuid::ONE].contains(&client.instance_id) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let max_bytes = self.max_bytes;
        let instance = self.instance(client, now_ms);
        let checked = instance.check(push, max_bytes, now_ms);
        instance.is_terminating = push.is_terminating;
        instance.last_error = checked.err().unwrap_or(ErrorCode::NONE);
        checked
    }

    fn instance(&mut self, client: &Client<'_>, now_ms: i64) -> &mut Instance {
        let (version, subscriptions) = (self.version, &self.subscriptions);
        let known = self.seen.get((client.instance_id, client.peer), now_ms, LASTS_MS);
        if known.as_ref().is_some_and(|instance| instance.version != version) {
            *known = None;
        }
        known.get_or_insert_with(|| Instance::new(version, &subscriptions.of(client)))
    }
}

impl Instance {
    fn new(version: u64, subscription: &Subscription) -> Self {
        Self {
            version,
            subscription_id: subscription.id,
            interval_ms: subscription.interval_ms.into(),
            last_ms: None,
            has_asked: false,
            is_terminating: false,
            last_error: ErrorCode::NONE,
        }
    }

    fn is_due(&self, now_ms: i64) -> bool {
        self.last_ms.is_none_or(|last_ms| now_ms - last_ms >= self.interval_ms)
    }

    /// Whether its last error requires a new subscription.
    fn has_to_ask(&self) -> bool {
        [ErrorCode::UNKNOWN_SUBSCRIPTION_ID, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE]
            .contains(&self.last_error)
    }

    fn check(&mut self, push: Push, max_bytes: usize, now_ms: i64) -> Result<(), ErrorCode> {
        if self.is_terminating {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        // Clients send the first metrics at a random time, up to half an interval early.
        if self.has_asked || self.is_due(now_ms) {
            (self.last_ms, self.has_asked) = (Some(now_ms), false);
        } else if !push.is_terminating {
            return Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED);
        }
        if push.subscription_id != self.subscription_id {
            return Err(ErrorCode::UNKNOWN_SUBSCRIPTION_ID);
        }
        if !(0..=LAST_CODEC).contains(&push.codec) {
            return Err(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
        }
        if push.bytes > max_bytes {
            return Err(ErrorCode::TELEMETRY_TOO_LARGE);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
