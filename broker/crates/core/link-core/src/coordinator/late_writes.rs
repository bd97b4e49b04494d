//! Watches the source for records that arrive after the cut-over.

use std::collections::BTreeMap;

use barnabas_metadata::link::{LinkStatus, LinkStep, Reason};

use super::observation::{Observation, SourceTopic};
use super::round::{Copies, Round, problem};

/// The interval at which a growing count is stored.
const STORE_MS: i64 = 60_000;

#[derive(Debug, Default)]
pub(super) struct LateWrites {
    /// By topic.
    counts: BTreeMap<String, i64>,
    /// The first observed sum of the ends of each topic that has no cut-over points.
    baselines: BTreeMap<String, i64>,
    next_store_ms: Option<i64>,
}

impl LateWrites {
    /// `is_new` tells whether a topic is known to have been absent before the cut-over.
    pub(super) fn observe(
        &mut self,
        round: &Round<'_>,
        copies: &Copies<'_>,
        source: &Observation,
        is_new: impl Fn(&str) -> bool,
    ) {
        self.baselines.retain(|name, _| source.topics.contains_key(name));
        for (name, topic) in &source.topics {
            let count = match copies.get(name.as_str()) {
                Some(copy) if topic.matches_id(copy.linked.source_topic_id) => {
                    let cutovers = round.image.links.cutovers(copy.linked.topic_id).into_iter();
                    let known = cutovers.map(|it| it.offset.max(it.source_end.unwrap_or(0)));
                    excess(topic, &Vec::from_iter(known))
                }
                // The source's topic may be a copy of the local one, for a failback.
                _ if round.image.topics.by_name(name).is_some() => 0,
                _ if is_new(name) => excess(topic, &[]),
                _ if topic.ends.contains(&None) => 0,
                // The copy may have been deleted since, so only growth counts.
                _ => {
                    let sum = excess(topic, &[]);
                    sum - *self.baselines.entry(name.clone()).or_insert(sum)
                }
            };
            if count > self.counts.get(name).copied().unwrap_or(0) {
                self.counts.insert(name.clone(), count);
            }
        }
    }

    /// Adds the counts to a stored `status`. Returns the step that stores their sum, if it is due.
    pub(super) fn report(&mut self, status: &mut LinkStatus, now_ms: i64) -> Option<LinkStep> {
        let sum = self.counts.values().copied().fold(0, i64::saturating_add);
        if sum >= status.late_records {
            status.late_records = sum;
            status.problems.retain(|it| it.reason != Reason::LateWrites);
        }
        for (topic, count) in &self.counts {
            let message = format!(
                "The source has up to {count} more records in {topic} than were known at the \
                 cut-over. Move its remaining producers, and list the records with `barnabas link \
                 verify`."
            );
            status.problems.push(problem(Reason::LateWrites, topic, message));
        }
        let stored = status.link.late_records;
        if sum <= stored || (stored > 0 && self.next_store_ms > Some(now_ms)) {
            return None;
        }
        self.next_store_ms = Some(now_ms + STORE_MS);
        Some(LinkStep::LateRecords(sum))
    }
}

/// The number of offsets beyond the `known` ends, which are by partition index.
fn excess(topic: &SourceTopic, known: &[i64]) -> i64 {
    let counts = (0..topic.ends.len()).filter_map(|index| {
        Some((topic.end(index)?.offset - known.get(index).copied().unwrap_or(0)).max(0))
    });
    counts.fold(0, i64::saturating_add)
}
