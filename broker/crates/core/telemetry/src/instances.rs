//! Client instances and their push rate limits.

use std::net::SocketAddr;

use barnabas_quotas::RecentCache;
use barnabas_wire::{ErrorCode, Uuid};

use crate::{Client, Subscription, Subscriptions};

/// Minimum retention of an idle client instance: the maximum push interval.
const TTL_MS: i64 = 3_600_000;
/// The highest compression codec id. Metrics use the same codecs as records.
const LAST_CODEC: i8 = 4;

/// The state of recently seen client instances.
#[derive(Debug)]
pub struct Instances {
    subscriptions: Subscriptions,
    /// Incremented when the subscriptions change.
    version: u64,
    /// Keyed by connection, so that a reconnecting client starts with fresh state.
    seen: RecentCache<(Uuid, SocketAddr), Option<Instance>>,
    max_bytes: usize,
}

/// A PushTelemetry request without its payload.
#[derive(Clone, Copy, Debug)]
pub struct Push {
    /// The id of the subscription that the client last received.
    pub subscription_id: i32,
    /// Whether it is the client's last push.
    pub is_terminating: bool,
    /// The compression codec of the payload.
    pub codec: i8,
    /// The payload size as received.
    pub bytes: usize,
}

#[derive(Debug)]
struct Instance {
    version: u64,
    subscription_id: i32,
    interval_ms: i64,
    /// The time of the last subscription request or push that was not throttled.
    last_ms: Option<i64>,
    /// Whether the client has not pushed since its last subscription request.
    awaits_first_push: bool,
    is_terminating: bool,
    /// The error code of the last push. Reset by a subscription request.
    last_error: ErrorCode,
}

impl Instances {
    /// Creates an empty registry. `max_bytes` limits the size of a push.
    #[must_use]
    pub fn new(max_bytes: usize) -> Self {
        let subscriptions = Subscriptions::default();
        Self { subscriptions, version: 0, seen: RecentCache::default(), max_bytes }
    }

    /// Replaces the subscriptions. Clients may request their new subscription immediately.
    pub fn subscribe(&mut self, subscriptions: Subscriptions) {
        self.subscriptions = subscriptions;
        self.version += 1;
    }

    /// The number of tracked instances.
    #[must_use]
    pub fn len(&self) -> usize {
        self.seen.len()
    }

    /// Whether no instances are tracked.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.seen.is_empty()
    }

    /// Handles GetTelemetrySubscriptions.
    ///
    /// # Errors
    ///
    /// Fails with `THROTTLING_QUOTA_EXCEEDED` if the request is too early, unless the client's last
    /// error requires a new subscription.
    pub fn get_subscription(
        &mut self,
        client: &Client<'_>,
        now_ms: i64,
    ) -> Result<Subscription, ErrorCode> {
        let instance = self.instance(client, now_ms);
        if !instance.is_due(now_ms) && !instance.needs_subscription() {
            return Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED);
        }
        // Unlike Apache Kafka, also record a request that follows an error, so that an early first
        // push is not throttled.
        (instance.last_ms, instance.awaits_first_push) = (Some(now_ms), true);
        instance.last_error = ErrorCode::NONE;
        Ok(self.subscriptions.for_client(client))
    }

    /// Validates a PushTelemetry request.
    ///
    /// # Errors
    ///
    /// Fails with the error code to return to the client.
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
        let entry = self.seen.get((client.instance_id, client.peer), now_ms, TTL_MS);
        if entry.as_ref().is_some_and(|instance| instance.version != version) {
            *entry = None;
        }
        entry.get_or_insert_with(|| Instance::new(version, &subscriptions.for_client(client)))
    }
}

impl Instance {
    fn new(version: u64, subscription: &Subscription) -> Self {
        Self {
            version,
            subscription_id: subscription.id,
            interval_ms: subscription.interval_ms.into(),
            last_ms: None,
            awaits_first_push: false,
            is_terminating: false,
            last_error: ErrorCode::NONE,
        }
    }

    fn is_due(&self, now_ms: i64) -> bool {
        self.last_ms.is_none_or(|last_ms| now_ms - last_ms >= self.interval_ms)
    }

    /// Whether the last error requires a new subscription.
    fn needs_subscription(&self) -> bool {
        [ErrorCode::UNKNOWN_SUBSCRIPTION_ID, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE]
            .contains(&self.last_error)
    }

    fn check(&mut self, push: Push, max_bytes: usize, now_ms: i64) -> Result<(), ErrorCode> {
        if self.is_terminating {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        // Clients send the first metrics at a random time, up to half an interval early.
        if self.awaits_first_push || self.is_due(now_ms) {
            (self.last_ms, self.awaits_first_push) = (Some(now_ms), false);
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
