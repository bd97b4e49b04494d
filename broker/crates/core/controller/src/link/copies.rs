//! Creates, claims and grows the topics of a link, with epochs above those of the source.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::image::TopicImage;
use barnabas_metadata::link::{
    Link, LinkPhase, LinkedTopic, NewTopic, SCHEMAS_TOPIC, SealForm, TopicAccess,
};
use barnabas_metadata::record::MetadataRecord;
use barnabas_metadata::restore::LEADER_EPOCH_GAP;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_partitions::CreatePartitionsTopic;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::configs::applied_configs;
use super::{Records, illegal_step, invalid};
use crate::placement::Load;
use crate::record_budget::RecordBudget;
use crate::tenant_policy::UsageLedger;
use crate::topic_index::normalize;
use crate::{ApiError, Controller, PARTITIONS_PER_REQUEST_MAX};

const TOPICS_PER_LINK_MAX: usize = 50_000;
/// All epochs of a topic are raised in one batch.
const PARTITIONS_MAX: i32 = 9_000;
/// Leaves half of the epochs for local elections.
const SOURCE_EPOCH_MAX: i32 = 1 << 30;

/// What the topic changes of one step share.
pub(super) struct TopicBatch<'a> {
    pub(super) link: &'a Link,
    pub(super) now_ms: i64,
    pub(super) ledger: UsageLedger,
    loads: BTreeMap<i32, Load>,
    /// The normalized names of the new topics.
    created: BTreeSet<String>,
    topic_count: usize,
}

impl Controller {
    pub(super) fn topic_batch<'a>(&self, link: &'a Link, now_ms: i64) -> TopicBatch<'a> {
        TopicBatch {
            link,
            now_ms,
            ledger: UsageLedger::default(),
            loads: self.total_loads(),
            created: BTreeSet::new(),
            topic_count: self.state.links.topics_of(&link.name).count(),
        }
    }

    pub(super) fn add_copy(
        &mut self,
        new: &NewTopic,
        existing: Option<&TopicImage>,
        batch: &mut TopicBatch<'_>,
    ) -> Records {
        let link = batch.link;
        let is_wanted = link.is_copying() && link.definition.selects_topic(&new.name);
        let source = link.source_cluster_id.clone().filter(|_| is_wanted);
        let linked = LinkedTopic {
            link: link.name.clone(),
            source_cluster_id: source.ok_or_else(|| illegal_step(link))?,
            source_topic_id: new.source_topic_id,
            epoch_floor: epoch_floor(new.source_epoch)?,
            seal: SealForm::default(),
            configs: new.configs.clone(),
            caught_up_ms: batch.now_ms,
            first_copy_ms: Some(batch.now_ms),
            ..LinkedTopic::default()
        };
        check_partitions(&new.name, new.partitions)?;
        if batch.topic_count >= TOPICS_PER_LINK_MAX {
            return Err(invalid(format!("the link has {TOPICS_PER_LINK_MAX} topics: split it")));
        }
        let records = match existing {
            None => self.create_copy(new, linked, batch)?,
            Some(topic) => match self.state.links.topic(topic.id) {
                Some(old) if old.link == link.name => return Ok(Vec::new()),
                Some(old) => self.take_over(topic, old, linked)?,
                None => self.claim_topic(topic, new, linked)?,
            },
        };
        batch.topic_count += 1;
        Ok(records)
    }

    pub(super) fn grow_copy(
        &mut self,
        topic: &TopicImage,
        count: i32,
        floor: i32,
        batch: &mut TopicBatch<'_>,
    ) -> Records {
        check_partitions(&topic.name, count)?;
        if topic.partition(count - 1).is_some() {
            return Ok(Vec::new());
        }
        let name = topic.name.to_string();
        let request = CreatePartitionsTopic { name, count, assignments: None };
        let records = self.grow(&request, &mut batch.loads, PARTITIONS_PER_REQUEST_MAX)?;
        batch.ledger.admit(self, &topic.name, &records)?;
        Ok(at_epoch(records, floor))
    }

    fn create_copy(
        &mut self,
        new: &NewTopic,
        linked: LinkedTopic,
        batch: &mut TopicBatch<'_>,
    ) -> Records {
        if !batch.created.insert(normalize(&new.name)) {
            return Err(conflict("differs from another topic only in '.' and '_'"));
        }
        let default = if new.name == SCHEMAS_TOPIC { self.schemas_replicas() } else { -1 };
        let replication_factor = batch.link.definition.replication_factor.unwrap_or(default);
        let configs = applied_configs(&new.name, replication_factor, &new.configs)?.into_iter();
        let configs = configs.map(|(name, it)| CreatableTopicConfig { name, value: Some(it) });
        let request = CreatableTopic {
            name: new.name.clone(),
            num_partitions: new.partitions,
            replication_factor,
            configs: configs.collect(),
            ..CreatableTopic::default()
        };
        let budget = RecordBudget::default();
        let (records, created) =
            self.create_topic(&request, &mut batch.loads, &mut 0, &budget, &mut batch.ledger)?;
        let mut records = at_epoch(records, linked.epoch_floor);
        records.push(LinkedTopic { topic_id: created.topic_id, ..linked }.record());
        Ok(records)
    }

    /// The replication factor that the Schema Registry would choose.
    fn schemas_replicas(&self) -> i16 {
        let configured = self.config.file.get("offsets.topic.replication.factor");
        configured.and_then(|text| text.trim().parse().ok()).unwrap_or(3)
    }

    /// Every partition gets a new epoch, in which its leader checks that no replica has a record.
    /// The configs are only validated, because they could delete such a record.
    fn claim_topic(&self, topic: &TopicImage, new: &NewTopic, mut linked: LinkedTopic) -> Records {
        if topic.partition(new.partitions).is_some() {
            return Err(conflict("has more partitions than on the source"));
        }
        if topic.is_restoring() {
            return Err(conflict("is being restored from a backup"));
        }
        self.configure_copy(topic, &new.configs, &new.configs, &mut UsageLedger::default())?;
        let next_epochs = topic.partitions.values().map(|it| it.leader_epoch.saturating_add(1));
        linked.epoch_floor = next_epochs.fold(linked.epoch_floor, i32::max);
        (linked.topic_id, linked.access) = (topic.id, TopicAccess::Claiming);
        let mut records = raise_epochs(topic, linked.epoch_floor);
        records.push(linked.record());
        Ok(records)
    }

    /// Keeps the configs and the fault, so that a new link bypasses no approval or check.
    fn take_over(&self, topic: &TopicImage, old: &LinkedTopic, new: LinkedTopic) -> Records {
        if !old.is_read_only() {
            return Err(conflict("was already promoted or failed over"));
        }
        let is_abandoned = self.state.links.get(&old.link).is_none_or(|owner| {
            owner.phase == LinkPhase::Mirroring
                && (owner.is_deleted || !owner.definition.selects_topic(&topic.name))
        });
        if !is_abandoned || old.access != TopicAccess::Mirroring {
            return Err(conflict(&format!("belongs to link {}", old.link)));
        }
        // An upgrade of the source may have given the topic an id since.
        let is_same = old.source_topic_id.is_zero() || old.source_topic_id == new.source_topic_id;
        if old.source_cluster_id != new.source_cluster_id || !is_same {
            let cluster = &old.source_cluster_id;
            return Err(conflict(&format!("is the copy of another topic, from cluster {cluster}")));
        }
        let is_first = self.state.links.get(&old.link).is_some_and(|it| it.is_first_copy(old));
        let first_copy_ms = new.first_copy_ms.filter(|_| is_first);
        Ok(vec![LinkedTopic { link: new.link, first_copy_ms, ..old.clone() }.record()])
    }
}

pub(super) fn epoch_floor(source_epoch: i32) -> Result<i32, ApiError> {
    if source_epoch > SOURCE_EPOCH_MAX {
        return Err(invalid(format!(
            "the source's leader epoch {source_epoch} exceeds {SOURCE_EPOCH_MAX}: exclude the topic"
        )));
    }
    Ok(source_epoch.max(0) + LEADER_EPOCH_GAP)
}

/// Repeats the records of the partitions below `floor`, because a change record only adds 1.
pub(super) fn raise_epochs(topic: &TopicImage, floor: i32) -> Vec<MetadataRecord> {
    let below = topic.partitions.iter().filter(|(_, partition)| partition.leader_epoch < floor);
    let records = below.map(|(id, it)| MetadataRecord::Partition(it.record(topic.id, *id)));
    at_epoch(records.collect(), floor)
}

/// `predicate` continues a sentence that starts with the topic.
pub(super) fn conflict(predicate: &str) -> ApiError {
    ApiError::new(ErrorCode::TOPIC_ALREADY_EXISTS, predicate)
}

/// Raises the partition epoch as far as the leader epoch: their order marks restored partitions.
fn at_epoch(mut records: Vec<MetadataRecord>, leader_epoch: i32) -> Vec<MetadataRecord> {
    for record in &mut records {
        if let MetadataRecord::Partition(it) = record {
            it.partition_epoch = it.partition_epoch.saturating_add(leader_epoch - it.leader_epoch);
            it.leader_epoch = leader_epoch;
        }
    }
    records
}

fn check_partitions(topic: &str, count: i32) -> Result<(), ApiError> {
    let max = if topic == SCHEMAS_TOPIC { 1 } else { PARTITIONS_MAX };
    if (1..=max).contains(&count) {
        return Ok(());
    }
    Err(invalid(format!("the source has {count} partitions, but the limit is {max}: exclude it")))
}
