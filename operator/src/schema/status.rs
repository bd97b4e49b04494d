//! Computes the status of a KafkaSchema. No I/O.

use std::time::Duration;

use barnabas_crds::condition::READY;
use barnabas_crds::{KafkaSchema, KafkaSchemaStatus};
use jiff::Timestamp;

use super::plan::is_leaving;
use crate::condition::{Health, UNOBSERVED_MAX};
use crate::managed::ManagedResource;
use crate::reason::Reason;

/// The latest of the `written` and the stored status. It is empty if it describes another cluster,
/// whose ID would let the resource delete a subject that it never managed.
pub(super) fn last(schema: &KafkaSchema, written: Option<&KafkaSchemaStatus>) -> KafkaSchemaStatus {
    let stored = schema.status.as_ref();
    let latest = stored.and_then(|it| it.observed_generation);
    let last = written.filter(|it| it.observed_generation >= latest).or(stored);
    last.filter(|it| !schema.has_left(it.cluster_ref.as_ref())).cloned().unwrap_or_default()
}

/// The health of a registered schema.
pub(super) fn registered(status: &KafkaSchemaStatus) -> Health {
    let [id, version, latest] =
        [status.id, status.version, status.latest_version].map(Option::unwrap_or_default);
    let message = format!("registered as version {version} with ID {id}");
    if latest > version {
        return Health::ready(
            Reason::Superseded,
            format!("{message}; the latest version is {latest}"),
        );
    }
    Health::ready(Reason::Registered, message)
}

/// The health during an outage. `None` keeps a current status for a grace period, because a leader
/// election should not change every resource.
pub(super) fn during_outage(
    schema: &KafkaSchema,
    before: &KafkaSchemaStatus,
    cause: &str,
    duration: Duration,
) -> Option<Health> {
    let health = Health::reconciling(Reason::WaitingForRegistry, cause);
    let was_in_sync = before.observed_generation == schema.metadata.generation
        && !is_leaving(schema)
        && before.conditions.iter().any(|it| it.type_ == READY && it.status != "False");
    if !was_in_sync {
        return Some(health);
    }
    (duration >= UNOBSERVED_MAX).then(|| health.unobserved_for(duration))
}

/// Sets the fields that every status has.
pub(super) fn complete(
    status: &mut KafkaSchemaStatus,
    schema: &KafkaSchema,
    health: &Health,
    now: Timestamp,
) {
    status.observed_generation = schema.metadata.generation;
    let health = health.with_grace(&status.conditions, now);
    status.conditions = health.conditions(&status.conditions, schema.metadata.generation, now);
    status.cluster_ref = Some(schema.resolved_ref());
    status.subject = Some(schema.subject().to_owned());
}
