//! Cluster links: users' definitions and the steps of the links' coordinators.
//!
//! A coordinator acts on an image that may be outdated, so every transition is checked here.

mod configs;
mod copies;
#[cfg(test)]
mod tests;
mod topics;

use barnabas_metadata::link::{
    CutoverKind, Link, LinkDefinition, LinkPhase, LinkRequest, LinkResponse, LinkState, LinkStep,
    LinkedTopic, Problem, TopicAccess, producer_id_floor_record, validate_name,
};
use barnabas_metadata::{EXTENSIONS_FEATURE, MetadataRecord};
use barnabas_wire::ErrorCode;
use rand::Rng;

use crate::producer_ids::skip_producer_ids;
use crate::{ApiError, Controller, ControllerResult};

/// Maximum links per cluster, including deleted ones with read-only topics.
const LINKS_MAX: usize = 100;
const CLUSTER_ID_BYTES_MAX: usize = 255;

type Records = Result<Vec<MetadataRecord>, ApiError>;

impl Controller {
    pub(crate) fn change_link(&mut self, request: &LinkRequest) -> ControllerResult<LinkResponse> {
        let mut response = LinkResponse::default();
        let records = self.link_records(request, &mut response).unwrap_or_else(|error| {
            (response.error_code, response.message) = (error.code.0, error.message);
            Vec::new()
        });
        ControllerResult::new(records, response)
    }

    /// Removes the deleted links that no longer have a read-only topic.
    pub(crate) fn obsolete_links(&self) -> Vec<MetadataRecord> {
        let obsolete = self.state.links.iter().filter(|link| {
            // A restore creates links before their topics.
            link.is_deleted && !self.has_read_only(link) && self.check_not_restoring().is_ok()
        });
        obsolete.map(|link| Link::removal(&link.name)).collect()
    }

    fn link_records(&mut self, request: &LinkRequest, response: &mut LinkResponse) -> Records {
        self.check_not_restoring()?;
        let (LinkRequest::Put { name, .. }
        | LinkRequest::Delete { name }
        | LinkRequest::Step { name, .. }) = request;
        let current = self.state.links.get(name).cloned();
        let (link, mut records) = match (request, current.as_deref()) {
            (LinkRequest::Put { definition, expected, .. }, old) => {
                let link = self.put_link(name, old, definition, expected.as_deref())?;
                let mut records = self.unwanted_claims(&link);
                // The snapshots of release 0.3.0 and Apache Kafka leave released topics under the
                // name of their removed link. Repeating the removal detaches them.
                if old.is_none() && self.state.links.topics_of(name).next().is_some() {
                    records.push(Link::removal(name));
                }
                (link, records)
            }
            (LinkRequest::Delete { .. }, None) => return Ok(Vec::new()),
            (LinkRequest::Delete { .. }, Some(old)) => self.delete_link(old),
            (LinkRequest::Step { .. }, None) => return Err(not_found(name)),
            (LinkRequest::Step { revision, now_ms, step, .. }, Some(old)) => {
                if *revision != old.revision {
                    return Err(outdated(name));
                }
                let mut link = old.clone();
                let records = self.step_link(&mut link, step, *now_ms, &mut response.rejected)?;
                (link, records)
            }
        };
        response.revision = link.revision;
        if current.as_deref() != Some(&link) {
            records.push(link.record());
        }
        Ok(records)
    }

    fn put_link(
        &self,
        name: &str,
        current: Option<&Link>,
        definition: &LinkDefinition,
        expected: Option<&LinkDefinition>,
    ) -> Result<Link, ApiError> {
        // Precedes the condition, so that a resent request succeeds.
        if let Some(same) = current.filter(|it| !it.is_deleted && it.definition == *definition) {
            return Ok(same.clone());
        }
        let validated = validate_name(name).and_then(|()| definition.validate());
        validated.map_err(|message| ApiError::new(ErrorCode::INVALID_CONFIG, message))?;
        match (current.filter(|it| !it.is_deleted), expected) {
            (Some(_), None) => {
                let message = format!("link {name} already exists");
                return Err(ApiError::new(ErrorCode::DUPLICATE_RESOURCE, message));
            }
            (None, Some(_)) => return Err(not_found(name)),
            (Some(old), Some(it)) if old.definition != *it => return Err(outdated(name)),
            _ => {}
        }
        if !self.state.has_extensions() {
            let message = format!("cluster links are disabled: raise {EXTENSIONS_FEATURE} to 2");
            return Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        if current.is_none() && self.state.links.iter().count() >= LINKS_MAX {
            let message = format!("the cluster has {LINKS_MAX} links: delete unused ones");
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        let mut link = Link { name: name.to_owned(), ..current.cloned().unwrap_or_default() };
        // The restored offsets can be older than this time.
        link.offsets_synced_at_ms = link.offsets_synced_at_ms.filter(|_| !link.is_restored);
        link.is_restored &= !link.is_deleted && link.definition.state == definition.state;
        if link.definition.bootstrap != definition.bootstrap
            && link.phase == LinkPhase::Mirroring
            && self.state.links.topics_of(name).next().is_none()
        {
            (link.source_cluster_id, link.synced_at_ms) = (None, None);
        }
        self.raise_revision(&mut link);
        Ok(Link { definition: definition.clone(), is_deleted: false, ..link })
    }

    fn delete_link(&self, old: &Link) -> (Link, Vec<MetadataRecord>) {
        let mut link = Link { is_deleted: true, ..old.clone() };
        if !old.is_deleted {
            self.raise_revision(&mut link);
        }
        let records = self.unwanted_claims(&link);
        (link, records)
    }

    /// Returns to their clients the claimed topics that `link` no longer copies. They hold no
    /// copied records.
    fn unwanted_claims(&self, link: &Link) -> Vec<MetadataRecord> {
        let topics = self.state.links.topics_of(&link.name);
        let claimed = topics.filter(|topic| topic.access == TopicAccess::Claiming);
        let unwanted = claimed.filter(|topic| !link.is_copying() || !self.selects(link, topic));
        unwanted.map(|topic| LinkedTopic::removal(topic.topic_id)).collect()
    }

    fn selects(&self, link: &Link, topic: &LinkedTopic) -> bool {
        let local = self.state.topics.by_id(topic.topic_id);
        local.is_some_and(|it| link.definition.selects_topic(&it.name))
    }

    fn awaits_verification(&self, link: &Link, topic: &LinkedTopic) -> bool {
        let local = self.state.topics.by_id(topic.topic_id);
        local.is_some_and(|it| link.definition.awaits_verification(&it.name, topic))
    }

    /// Updates `link`, and returns the step's other records.
    fn step_link(
        &mut self,
        link: &mut Link,
        step: &LinkStep,
        now_ms: i64,
        rejected: &mut Vec<Problem>,
    ) -> Records {
        match (step, link.phase) {
            (LinkStep::Claim, _) => self.raise_revision(link),
            (LinkStep::Topics(changes), _) => {
                return self.change_linked_topics(link, changes, now_ms, rejected);
            }
            (LinkStep::Pin { source_cluster_id }, LinkPhase::Mirroring) => {
                self.check_source(link, source_cluster_id)?;
                link.source_cluster_id = Some(source_cluster_id.clone());
            }
            (LinkStep::Synced { at_ms, offsets_at_ms }, _) => {
                link.synced_at_ms = Some(*at_ms);
                link.offsets_synced_at_ms = offsets_at_ms.or(link.offsets_synced_at_ms);
            }
            (LinkStep::Stop(kind), LinkPhase::Mirroring) => {
                self.check_stoppable(link, *kind)?;
                (link.phase, link.stopped_at_ms) = (LinkPhase::Stopping(*kind), Some(now_ms));
                self.raise_revision(link);
                let mut skip = skip_producer_ids(&self.state);
                // In a fail-back, the source has skipped the same number of ids.
                let jitter = i64::from(self.random.next_u32());
                skip.next_producer_id = skip.next_producer_id.saturating_add(jitter);
                return Ok(vec![producer_id_floor_record(skip.next_producer_id), skip.into()]);
            }
            (LinkStep::LateRecords(count), LinkPhase::Finished(_)) => {
                link.late_records = link.late_records.max(*count);
            }
            (LinkStep::Finish, LinkPhase::Stopping(kind)) if !self.has_read_only(link) => {
                link.phase = LinkPhase::Finished(kind);
                self.raise_revision(link);
            }
            _ => return Err(illegal_step(link)),
        }
        Ok(Vec::new())
    }

    fn check_source(&self, link: &Link, id: &str) -> Result<(), ApiError> {
        let cause = if id == self.config.cluster_id {
            "the source has the id of this cluster".to_owned()
        } else if !(1..=CLUSTER_ID_BYTES_MAX).contains(&id.len()) {
            "the source has no valid cluster id".to_owned()
        } else if let Some(pinned) = link.source_cluster_id.as_deref().filter(|it| *it != id) {
            format!("the source is cluster {id}, but the link copies from {pinned}")
        } else {
            return Ok(());
        };
        Err(invalid(format!("{cause}: correct the bootstrap addresses")))
    }

    fn check_stoppable(&self, link: &Link, kind: CutoverKind) -> Result<(), ApiError> {
        let is_complete = |topic: &LinkedTopic| {
            topic.access == TopicAccess::Mirroring
                && topic.fault.is_none()
                && self.selects(link, topic)
                && !self.awaits_verification(link, topic)
        };
        let mut topics = self.state.links.topics_of(&link.name);
        let is_allowed = match kind {
            CutoverKind::Failover => link.state() == LinkState::FailingOver,
            CutoverKind::Promotion => {
                link.state() == LinkState::Promoting
                    && topics.all(|topic| !topic.is_read_only() || is_complete(topic))
            }
        };
        if is_allowed { Ok(()) } else { Err(illegal_step(link)) }
    }

    fn has_read_only(&self, link: &Link) -> bool {
        self.state.links.topics_of(&link.name).any(|topic| topic.is_read_only())
    }

    /// A log offset never repeats, even for a later link of the same name.
    fn raise_revision(&self, link: &mut Link) {
        link.revision = self.next_offset.max(link.revision.saturating_add(1));
    }
}

fn not_found(name: &str) -> ApiError {
    ApiError::new(ErrorCode::RESOURCE_NOT_FOUND, format!("link {name} does not exist"))
}

fn outdated(name: &str) -> ApiError {
    let message = format!("link {name} was changed concurrently: try again");
    ApiError::new(ErrorCode::INVALID_UPDATE_VERSION, message)
}

fn illegal_step(link: &Link) -> ApiError {
    invalid(format!("link {} ({}) or its topics do not allow this step", link.name, link.state()))
}

fn invalid(message: String) -> ApiError {
    ApiError::new(ErrorCode::INVALID_REQUEST, message)
}
