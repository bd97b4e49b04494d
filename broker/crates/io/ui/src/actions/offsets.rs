//! Resets a group's offsets. A preview returns a plan, which the browser sends back to apply it.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError, Isolation, Partition, metadata_request};
use barnabas_security::Operation;
use barnabas_wire::api::{ConsumerGroupDescribeRequest, DescribeGroupsRequest};
use serde::{Deserialize, Serialize};

use super::attempt::{Attempt, may_be_applied, rejection, unknown_outcome};
use crate::backend::{Action, Backend};
use crate::position::{
    Position, clamp, ensure_resettable, locate, overwrite_warning, skip_warning,
};
use crate::query::{denial, error_text, timed};
use crate::source::SourceError;

const PERMISSION: &str = "Read on the group and its topics";
/// Keeps a plan within the size limit of a request.
const PARTITIONS_MAX: usize = 5_000;
/// Maximum partitions listed in an audit entry.
const AUDITED_MAX: usize = 20;

type Offsets = BTreeMap<Partition, i64>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "ResetRequest"))]
pub(crate) struct Preview {
    group: String,
    /// By default, all topics with committed offsets.
    topic: Option<String>,
    partition: Option<i32>,
    /// As in `barnabas group reset`.
    to: Option<String>,
    shift: Option<i64>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "ResetPlan"))]
pub(crate) struct Plan {
    group: String,
    changes: Vec<Change>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct Change {
    topic: String,
    partition: i32,
    before: Option<i64>,
    after: i64,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ResetPreview {
    plan: Plan,
    /// The offsets that were moved into their logs.
    notes: Vec<String>,
    /// Why the reset may be lost, or skip more than its author intends.
    warnings: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ResetOutcome {
    partitions: usize,
}

pub(crate) async fn preview_reset(
    backend: &Backend,
    request: Preview,
) -> Result<ResetPreview, SourceError> {
    if request.to.is_some() == request.shift.is_some() {
        return Err(invalid("Specify either a position or a shift."));
    }
    if request.partition.is_some() && request.topic.is_none() {
        return Err(invalid("Specify the topic of the partition."));
    }
    let to = request.to.as_deref().map(Position::parse_strict).transpose();
    let to = to.map_err(SourceError::Invalid)?;
    let (coordinator, before) = idle_offsets(&backend.client, &request.group).await?;
    let (mut after, skip) = match to {
        Some(to) => Box::pin(request.at_position(backend, to, &before)).await?,
        None => (request.shifted(&before), None),
    };
    check_count(after.len())?;
    if !checked(timed(may_commit(&backend.client, &coordinator, &request.group, &after)).await)? {
        return Err(SourceError::Denied(denial(PERMISSION)));
    }
    let notes = checked(timed(clamp(&backend.client, &mut after)).await)?;
    let overwrite = overwrite_warning(&backend.client, &coordinator, &request.group).await;
    let warnings = overwrite.into_iter().chain(skip).collect();
    Ok(ResetPreview { plan: Plan::new(request.group, &before, after), notes, warnings })
}

/// Kafka has no conditional commit, so a concurrent reset can still follow the checks. The
/// coordinator does reject the commit if a member has joined since.
pub(crate) async fn reset(backend: &Backend, plan: Plan) -> Result<ResetOutcome, SourceError> {
    check_count(plan.changes.len())?;
    let (client, group) = (&(backend.connect)(None), &plan.group);
    let mut after: Offsets = plan.changes.iter().map(|it| (it.key(), it.after)).collect();
    if after.len() < plan.changes.len() {
        return Err(invalid("List each partition only once."));
    }
    if !checked(timed(clamp(client, &mut after)).await)?.is_empty() {
        return Err(invalid("A previewed offset is no longer in the log. Preview again."));
    }
    let (coordinator, before) = idle_offsets(client, group).await?;
    if !plan.moved(&before).is_empty() {
        return Err(invalid("The group's offsets have moved since the preview. Preview again."));
    }
    let target = describe(group, &plan.changes.iter().collect::<Vec<_>>());
    let attempt = Attempt::start(&*backend.host, Action::ResetOffsets, &target);
    let Err(error) = Box::pin(client.commit(&coordinator, group, &after)).await else {
        attempt.complete(target);
        return Ok(ResetOutcome { partitions: after.len() });
    };
    if may_be_applied(&error) {
        return Err(unknown_outcome(&error));
    }
    // Partitions succeed or fail independently.
    let now = timed(client.committed(&coordinator, group)).await;
    let now = now.map_err(|_| unknown_outcome(&error))?;
    let mut applied = plan.moved(&now);
    applied.retain(|it| now.get(&it.key()) == Some(&it.after));
    if applied.is_empty() {
        return Err(attempt.fail(&error, PERMISSION));
    }
    let target = describe(group, &applied);
    let cause = error_text(&error);
    let text = format!("The reset was only partly applied ({cause}). Changed in {target}.");
    attempt.complete(target);
    Err(SourceError::Unavailable(text))
}

impl Preview {
    fn selects(&self, (topic, index): &Partition) -> bool {
        self.topic.as_ref().is_none_or(|it| it == topic)
            && self.partition.is_none_or(|it| it == *index)
    }

    fn shifted(&self, before: &Offsets) -> Offsets {
        let shift = self.shift.unwrap_or_default();
        let selected = before.iter().filter(|it| self.selects(it.0));
        selected.map(|(it, at)| (it.clone(), at.saturating_add(shift))).collect()
    }

    /// Also returns the [`skip_warning`].
    async fn at_position(
        &self,
        backend: &Backend,
        to: Position,
        before: &Offsets,
    ) -> Result<(Offsets, Option<String>), SourceError> {
        let topics: BTreeSet<String> = match &self.topic {
            Some(topic) => BTreeSet::from([topic.clone()]),
            None => before.keys().map(|it| it.0.clone()).collect(),
        };
        let topics: Vec<String> = topics.into_iter().collect();
        let metadata = checked(timed(backend.client.metadata(Some(&topics))).await)?;
        let mut all = Vec::new();
        for topic in &topics {
            all.extend(checked(metadata.partitions(topic))?);
        }
        all.retain(|it| self.selects(it));
        check_count(all.len())?;
        if let Position::Offset(offset) = to {
            return Ok((all.into_iter().map(|it| (it, offset)).collect(), None));
        }
        let now_ms = backend.host.wall_ms();
        let ranges = locate(&backend.client, &metadata, &all, to, Isolation::Uncommitted, now_ms);
        let ranges = checked(timed(ranges).await)?;
        let warning = skip_warning(to, &ranges, before);
        Ok((ranges.into_iter().map(|(it, range)| (it, range.start)).collect(), warning))
    }
}

impl Plan {
    fn new(group: String, before: &Offsets, after: Offsets) -> Self {
        let changes = after.into_iter().map(|(key, after)| {
            let before = before.get(&key).copied();
            Change { topic: key.0, partition: key.1, before, after }
        });
        Self { group, changes: changes.collect() }
    }

    /// The partitions whose committed offset differs from the one in the preview.
    fn moved(&self, committed: &Offsets) -> Vec<&Change> {
        self.changes.iter().filter(|it| committed.get(&it.key()).copied() != it.before).collect()
    }
}

impl Change {
    fn key(&self) -> Partition {
        (self.topic.clone(), self.partition)
    }
}

/// Returns the coordinator and committed offsets of a group that can be reset.
async fn idle_offsets(client: &Client, name: &str) -> Result<(PeerAddress, Offsets), SourceError> {
    let coordinator = checked(timed(client.coordinator(name)).await)?;
    let group = checked(timed(client.group(&coordinator, name)).await)?;
    ensure_resettable(name, &group).map_err(SourceError::Invalid)?;
    let offsets = checked(timed(client.committed(&coordinator, name)).await)?;
    Ok((coordinator, offsets))
}

/// False if the brokers report that the user lacks Read on the group or on one of the topics.
async fn may_commit(
    client: &Client,
    coordinator: &PeerAddress,
    group: &str,
    offsets: &Offsets,
) -> Result<bool, ClientError> {
    let topics: BTreeSet<String> = offsets.keys().map(|it| it.0.clone()).collect();
    let topics: Vec<String> = topics.into_iter().collect();
    let mut request = metadata_request(Some(&topics));
    request.include_topic_authorized_operations = true;
    let topics = client.admin(request).await?.topics;
    let mut operations = Vec::from_iter(topics.iter().map(|it| it.topic_authorized_operations));
    // Each request reports only on groups of its own type, and older brokers lack the second.
    let (names, include_authorized_operations) = (vec![group.to_owned()], true);
    let classic = DescribeGroupsRequest { groups: names.clone(), include_authorized_operations };
    if let Ok(response) = client.send(coordinator, classic).await {
        operations.extend(response.groups.iter().map(|it| it.authorized_operations));
    }
    let consumer = ConsumerGroupDescribeRequest { group_ids: names, include_authorized_operations };
    if let Ok(response) = client.send(coordinator, consumer).await {
        operations.extend(response.groups.iter().map(|it| it.authorized_operations));
    }
    let read = 1_i32 << Operation::Read.code();
    Ok(operations.into_iter().all(|bits| bits == i32::MIN || bits & read != 0))
}

fn check_count(partitions: usize) -> Result<(), SourceError> {
    match partitions {
        0 => {
            Err(invalid("No offsets match. Specify a position and an existing topic or partition."))
        }
        1..=PARTITIONS_MAX => Ok(()),
        _ => Err(SourceError::Invalid(format!(
            "Select at most {PARTITIONS_MAX} partitions, or use `barnabas group reset`."
        ))),
    }
}

fn describe(group: &str, changes: &[&Change]) -> String {
    let listed = changes.iter().take(AUDITED_MAX).map(|it| {
        let before = it.before.map_or_else(|| "none".to_owned(), |offset| offset.to_string());
        format!("{}-{} from {before} to {}", it.topic, it.partition, it.after)
    });
    let more =
        (changes.len() > AUDITED_MAX).then(|| format!("{} more", changes.len() - AUDITED_MAX));
    format!("{group}: {}", listed.chain(more).collect::<Vec<_>>().join(", "))
}

fn checked<T>(result: Result<T, ClientError>) -> Result<T, SourceError> {
    result.map_err(|error| rejection(&error, PERMISSION))
}

fn invalid(message: &str) -> SourceError {
    SourceError::Invalid(message.to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn offsets(values: &[i64]) -> Offsets {
        (0..).zip(values).map(|(index, offset)| (("t".to_owned(), index), *offset)).collect()
    }

    #[test]
    fn shifts_only_selected_partition() {
        let request = json!({"group": "g", "topic": "t", "partition": 0, "shift": 1});
        let request: Preview = serde_json::from_value(request).unwrap();
        assert_eq!(request.shifted(&offsets(&[5, 9])), offsets(&[6]));
    }

    #[test]
    fn detects_changed_deleted_and_new_offsets() {
        let plan = Plan::new("g".to_owned(), &offsets(&[5]), offsets(&[0, 0]));
        assert!(plan.moved(&offsets(&[5])).is_empty());
        assert_eq!(plan.moved(&offsets(&[])).len(), 1);
        let moved = plan.moved(&offsets(&[6, 1, 1]));
        assert_eq!(describe("g", &moved), "g: t-0 from 5 to 0, t-1 from none to 0");
    }
}
