//! Cluster links and their topics.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use barnabas_wire::Uuid;
use imbl::OrdMap;

use crate::link_state::{Cutover, Link, LinkedTopic, producer_id_floor_record};
use crate::record::MetadataRecord;
use crate::reserved::LinkEntry;

use super::TopicsImage;

/// Links by name, and linked topics by id.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LinksImage(Arc<Links>);

#[derive(Clone, Debug, Default, PartialEq)]
struct Links {
    by_name: OrdMap<String, Arc<Link>>,
    topics: Topics,
    /// Never holds an empty map.
    topics_by_link: OrdMap<String, Topics>,
    cutovers: OrdMap<Uuid, Arc<BTreeMap<i32, Cutover>>>,
    producer_id_floor: i64,
}

type Topics = OrdMap<Uuid, Arc<LinkedTopic>>;

impl LinksImage {
    /// Whether there is no link, and no topic that a link has copied.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.by_name.is_empty() && self.0.topics.is_empty()
    }

    /// Whether one image is an unchanged clone of the other. Takes constant time.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// A link by its name. It may be [deleted](Link::is_deleted).
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Arc<Link>> {
        self.0.by_name.get(name)
    }

    /// Every link in name order, including the deleted ones that have read-only topics.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Link>> {
        self.0.by_name.values()
    }

    /// A linked topic by its local id.
    #[must_use]
    pub fn topic(&self, id: Uuid) -> Option<&Arc<LinkedTopic>> {
        self.0.topics.get(&id)
    }

    /// The topics of a link, in id order.
    pub fn topics_of<'a>(
        &'a self,
        link: &str,
    ) -> impl Iterator<Item = &'a Arc<LinkedTopic>> + use<'a> {
        self.0.topics_by_link.get(link).map(Topics::values).into_iter().flatten()
    }

    /// All topics that are or were copies, in id order.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<LinkedTopic>> {
        self.0.topics.values()
    }

    /// The cut-over points of a released topic, by partition.
    #[must_use]
    pub fn cutovers(&self, id: Uuid) -> Vec<Cutover> {
        self.0.cutovers.get(&id).map_or_default(|it| it.values().copied().collect())
    }

    /// The lowest producer id that brokers may still assign. Raised by every cut-over.
    #[must_use]
    pub fn producer_id_floor(&self) -> i64 {
        self.0.producer_id_floor
    }

    /// Returns the topic whose replicas are affected, if any.
    ///
    /// Entries of unknown topics are dropped: release 0.3.0 and Apache Kafka keep them in their
    /// snapshots after the topic is deleted.
    pub(super) fn replay(
        &mut self,
        entry: LinkEntry,
        name: &str,
        value: Option<&str>,
        topics: &TopicsImage,
    ) -> Result<Option<Uuid>, Box<dyn Error>> {
        let links = Arc::make_mut(&mut self.0);
        match (entry, value) {
            (LinkEntry::Link, Some(json)) => {
                links.by_name.insert(name.to_owned(), Arc::new(serde_json::from_str(json)?));
            }
            (LinkEntry::Link, None) => links.remove_link(name),
            (LinkEntry::Topic, _) => {
                let id: Uuid = name.parse()?;
                let old = links.remove_topic(id);
                if let Some(json) = value.filter(|_| topics.by_id(id).is_some()) {
                    links.insert_topic(serde_json::from_str(json)?);
                }
                return Ok(affects_replicas(old.as_ref(), links.topics.get(&id)).then_some(id));
            }
            (LinkEntry::Cutovers, _) => {
                let id: Uuid = name.split('.').next().unwrap_or_default().parse()?;
                if let Some(json) = value.filter(|_| topics.by_id(id).is_some()) {
                    let new: Vec<Cutover> = serde_json::from_str(json)?;
                    let all = Arc::make_mut(links.cutovers.entry(id).or_default());
                    all.extend(new.into_iter().map(|it| (it.partition, it)));
                }
            }
            (LinkEntry::ProducerIdFloor, _) => {
                links.producer_id_floor = value.unwrap_or("0").parse()?;
            }
        }
        Ok(None)
    }

    /// Removes the entries of a deleted topic. The log has no separate records for this.
    pub(super) fn remove_topic(&mut self, id: Uuid) {
        if self.topic(id).is_some() {
            let links = Arc::make_mut(&mut self.0);
            links.remove_topic(id);
            links.cutovers.remove(&id);
        }
    }

    /// The topics whose access or epoch floor differs in `earlier`, possibly repeated.
    pub(super) fn changed_since(&self, earlier: &Self) -> Vec<Uuid> {
        if self.is_same(earlier) {
            return Vec::new();
        }
        let ids = earlier.0.topics.keys().chain(self.0.topics.keys()).copied();
        ids.filter(|id| affects_replicas(earlier.topic(*id), self.topic(*id))).collect()
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        records.extend(self.iter().map(Arc::as_ref).map(Link::record));
        for (id, topic) in &self.0.topics {
            records.push(topic.record());
            records.extend(Cutover::records(*id, &self.cutovers(*id)));
        }
        if self.producer_id_floor() > 0 {
            records.push(producer_id_floor_record(self.producer_id_floor()));
        }
    }
}

impl Links {
    /// Moves the released topics to an invalid link name, so that no later link inherits them.
    fn remove_link(&mut self, name: &str) {
        self.by_name.remove(name);
        for (_, topic) in self.topics_by_link.remove(name).unwrap_or_default() {
            let link = format!("{name} (deleted)");
            self.insert_topic(LinkedTopic { link, ..LinkedTopic::clone(&topic) });
        }
    }

    fn insert_topic(&mut self, topic: LinkedTopic) {
        let topic = Arc::new(topic);
        let of_link = self.topics_by_link.entry(topic.link.clone()).or_default();
        of_link.insert(topic.topic_id, Arc::clone(&topic));
        self.topics.insert(topic.topic_id, topic);
    }

    fn remove_topic(&mut self, id: Uuid) -> Option<Arc<LinkedTopic>> {
        let topic = self.topics.remove(&id)?;
        let of_link = self.topics_by_link.get_mut(&topic.link)?;
        of_link.remove(&id);
        if of_link.is_empty() {
            self.topics_by_link.remove(&topic.link);
        }
        Some(topic)
    }
}

fn affects_replicas(old: Option<&Arc<LinkedTopic>>, new: Option<&Arc<LinkedTopic>>) -> bool {
    old.map(|it| (it.access, it.epoch_floor)) != new.map(|it| (it.access, it.epoch_floor))
}
