//! The transitions of linked topics.

use barnabas_metadata::image::TopicImage;
use barnabas_metadata::link::{
    Cutover, Link, LinkPhase, LinkedTopic, MAX_CHANGES, Problem, Reason, SealForm, TopicAccess,
    TopicChange, TopicStep,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::copies::{TopicBatch, conflict, epoch_floor, raise_epochs};
use super::{Records, illegal_step, invalid};
use crate::duplicates::duplicates;
use crate::record_budget::RecordBudget;
use crate::{ApiError, Controller};

const FAULT_CHARS_MAX: usize = 1_000;

impl Controller {
    pub(super) fn change_linked_topics(
        &mut self,
        link: &Link,
        changes: &[TopicChange],
        now_ms: i64,
        rejected: &mut Vec<Problem>,
    ) -> Records {
        let names = changes.iter().map(|change| change.name.as_str());
        if changes.len() > MAX_CHANGES || !duplicates(names).is_empty() {
            return Err(invalid(format!("a step changes up to {MAX_CHANGES} distinct topics")));
        }
        let (mut budget, mut batch) = (RecordBudget::default(), self.topic_batch(link, now_ms));
        for change in changes {
            match self.change_linked_topic(change, &mut batch) {
                Ok(records) => match budget.take(Ok(records)) {
                    (_, None) => {}
                    // The coordinator sends the remaining changes again.
                    (_, Some(_)) if budget.len() > 0 => break,
                    (code, Some(it)) => rejected.push(problem(change, &ApiError::new(code, it))),
                },
                Err(error) => rejected.push(problem(change, &error)),
            }
        }
        Ok(budget.finish(false, ()).records)
    }

    fn change_linked_topic(&mut self, change: &TopicChange, batch: &mut TopicBatch<'_>) -> Records {
        let topic = self.state.topics.by_name(&change.name).cloned();
        if topic.as_ref().map_or(Uuid::ZERO, |it| it.id) != change.topic_id {
            return Ok(Vec::new());
        }
        if let TopicStep::Add(new) = &change.step {
            if new.name != change.name {
                return Err(invalid(format!("a link cannot rename topic {}", new.name)));
            }
            return self.add_copy(new, topic.as_deref(), batch);
        }
        let old = self.state.links.topic(change.topic_id).cloned();
        let Some((topic, old)) = topic.zip(old.filter(|it| it.link == batch.link.name)) else {
            let is_done = change.step == TopicStep::Unclaim;
            return if is_done { Ok(Vec::new()) } else { Err(conflict("is not in this link")) };
        };
        let mut linked = LinkedTopic::clone(&old);
        let mut records = self.step_topic(&topic, &mut linked, &change.step, batch)?;
        if linked != *old {
            records.push(linked.record());
        }
        Ok(records)
    }

    /// Updates `linked`, and returns the step's other records.
    fn step_topic(
        &mut self,
        topic: &TopicImage,
        linked: &mut LinkedTopic,
        step: &TopicStep,
        batch: &mut TopicBatch<'_>,
    ) -> Records {
        use TopicAccess::{Claiming, Mirroring, Released, Sealing};

        let is_copying = batch.link.is_copying() && linked.fault.is_none();
        let is_stopping = matches!(batch.link.phase, LinkPhase::Stopping(_));
        match (step, linked.access) {
            (TopicStep::Confirm, Claiming) if is_copying => {
                (linked.access, linked.caught_up_ms) = (Mirroring, batch.now_ms);
                let configs = &linked.configs;
                return self.configure_copy(topic, configs, configs, &mut batch.ledger);
            }
            (TopicStep::Unclaim, Claiming) => return Ok(vec![LinkedTopic::removal(topic.id)]),
            (TopicStep::Grow { partitions }, Mirroring) if is_copying => {
                return self.grow_copy(topic, *partitions, linked.epoch_floor, batch);
            }
            (TopicStep::RaiseEpoch { source_epoch }, Claiming | Mirroring) if is_copying => {
                linked.epoch_floor = linked.epoch_floor.max(epoch_floor(*source_epoch)?);
                return Ok(raise_epochs(topic, linked.epoch_floor));
            }
            // A copy that has stopped may need a longer retention.
            (TopicStep::Configure(new), Mirroring) => {
                let old = std::mem::replace(&mut linked.configs, new.clone());
                return self.configure_copy(topic, &old, new, &mut batch.ledger);
            }
            (TopicStep::CaughtUp { at_ms, gaps }, Mirroring) if is_copying => {
                linked.first_copy_ms = linked.first_copy_ms.filter(|_| *at_ms == 0);
                linked.gaps = linked.gaps.union(*gaps);
                linked.caught_up_ms = linked.caught_up_ms.max(*at_ms);
            }
            (TopicStep::Fail(fault), Mirroring) => {
                let message = fault.message.chars().take(FAULT_CHARS_MAX).collect();
                let subject = topic.name.to_string();
                linked.fault.get_or_insert(Problem { reason: fault.reason, subject, message });
            }
            (TopicStep::Seal, Mirroring) if self.state.outdated_broker().is_some() => {
                return Err(invalid("brokers before Barnabas 0.5.0 would misread it".to_owned()));
            }
            (TopicStep::Seal, Mirroring) if is_stopping => {
                // Logs that were backed up during a cut-over may have its seal.
                if linked.fault.as_ref().is_none_or(|it| it.reason != Reason::Restored) {
                    linked.seal = SealForm::Epoch;
                }
                linked.access = Sealing;
            }
            (TopicStep::Release(cutovers), Sealing) => {
                let mut sorted = cutovers.clone();
                sorted.sort_by_key(|it| it.partition);
                if !sorted.iter().map(|it| it.partition).eq(topic.partitions.keys().copied()) {
                    return Err(invalid("each partition needs one cut-over point".to_owned()));
                }
                (linked.access, linked.fault) = (Released, None);
                return Ok(Cutover::records(topic.id, &sorted));
            }
            // Resent steps.
            (TopicStep::Confirm, Mirroring)
            | (TopicStep::Seal, Sealing | Released)
            | (TopicStep::Release(_), Released) => {}
            _ => return Err(illegal_step(batch.link)),
        }
        Ok(Vec::new())
    }
}

fn problem(change: &TopicChange, error: &ApiError) -> Problem {
    let name = &change.name;
    let (reason, message) = if error.code == ErrorCode::TOPIC_ALREADY_EXISTS {
        let advice = "Delete the local topic, or exclude it from the link.";
        (Reason::TopicConflict, format!("Topic {name} {error}. {advice}"))
    } else {
        let advice = match error.code {
            ErrorCode::INVALID_CONFIG
            | ErrorCode::INVALID_REPLICATION_FACTOR
            | ErrorCode::POLICY_VIOLATION => " The link can override configs and replicas.",
            _ => "",
        };
        let message = format!("Cannot create or update the copy of {name}: {error}.{advice}");
        (Reason::TopicRejected, message)
    };
    Problem { reason, subject: name.clone(), message }
}
