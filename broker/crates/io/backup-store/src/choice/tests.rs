use barnabas_backup_core::{GenerationSummary, PartitionBackup};
use barnabas_tiering::{Committer, ObjectId, RemoteSegment};

use super::*;

const OLD: Uuid = Uuid([1; 16]);
const NEW: Uuid = Uuid([2; 16]);

/// Generation N starts at second N.
#[derive(Default)]
struct Backups {
    catalog: Catalog,
    lists: BTreeMap<String, Generation>,
}

impl Backups {
    fn store(&mut self, topics: &[TopicBackup]) -> ObjectRef {
        let key = self.lists.len().to_string();
        self.lists.insert(key.clone(), Generation { topics: topics.to_vec() });
        ObjectRef::new(key, b"")
    }

    /// Each generation is partial, because of some other topic.
    fn back_up(&mut self, topics: &[TopicBackup]) {
        self.catalog.last_started += 1;
        let (generation, topics) = (self.catalog.last_started, self.store(topics));
        let started_ms = i64::try_from(generation).unwrap() * 1000;
        self.catalog.generations.push(GenerationSummary {
            generation,
            started_ms,
            topics,
            stale_count: 1,
            topic_defaults: [("retention.ms".to_owned(), "100".to_owned())].into(),
            ..GenerationSummary::default()
        });
    }

    fn delete(&mut self, topic: &TopicBackup) {
        let list = self.store(std::slice::from_ref(topic));
        let entry = DeletedTopic::new(topic, self.catalog.newest().unwrap(), list, 0);
        self.catalog.deleted_topics.push(entry);
    }

    fn choose(&self, name_or_id: &str, generation: Option<u64>) -> Result<TopicChoice, ReadError> {
        let mut search = Search::new(&self.catalog, name_or_id, generation);
        loop {
            let source = search.next_source()?;
            if let Some(choice) = search.add(source, self.lists[&source.list.key].clone())? {
                return Ok(choice);
            }
        }
    }

    fn notes(&self, name_or_id: &str, generation: Option<u64>) -> String {
        self.choose(name_or_id, generation).unwrap().notes(&BTreeMap::new(), 0).join("\n")
    }
}

/// The topic `t`. Segment N has 10 bytes and the timestamp N.
fn topic(id: Uuid, end_offset: i64) -> TopicBackup {
    let segment = |base_offset| RemoteSegment {
        id: ObjectId {
            cluster_id: String::new(),
            partition: PartitionId { topic_id: id, partition: 0 },
            base_offset,
            committer: Committer::Revision(1),
            nonce: 0,
        },
        base_offset,
        end_offset: base_offset + 1,
        log_bytes: 10,
        log_crc: 0,
        index_bytes: 0,
        index_crc: 0,
        max_timestamp_ms: base_offset,
        uploaded_ms: 0,
        epochs: Vec::new(),
        last_batch: None,
        pack: None,
    };
    let segments = (0..end_offset).map(segment).collect();
    let partitions = vec![PartitionBackup { end_offset, segments, ..PartitionBackup::default() }];
    TopicBackup { name: "t".to_owned(), id, configs: [].into(), replication_factor: 1, partitions }
}

fn stale(since_ms: i64) -> TopicBackup {
    let mut topic = topic(OLD, 1);
    topic.partitions[0].stale_since_ms = Some(since_ms);
    topic
}

#[test]
fn rejects_name_of_recreated_topic_and_lists_ids() {
    let mut backups = Backups::default();
    backups.back_up(&[topic(OLD, 9)]);
    backups.delete(&topic(OLD, 9));
    backups.back_up(&[topic(NEW, 1)]);
    let old =
        format!("{OLD} (deleted, generation 1, recovery point 1970-01-01T00:00:01Z, 90 bytes)");
    let error = backups.choose("t", None).unwrap_err().to_string();
    assert!(error.contains(&old) && error.contains(&format!("{NEW} (generation 2")), "{error}");
    let source = format!("source: t with id {}", old.replace("deleted, ", ""));
    assert_eq!(backups.notes(&OLD.to_string(), None), source);
    assert_eq!(backups.choose("t", Some(2)).unwrap().topic.id, NEW);

    let summary = backups.catalog.newest().unwrap().clone();
    let selection = Selection { summary, topics: vec![topic(NEW, 1)], warning: None };
    assert_eq!(
        check_deleted_name(&backups.catalog, &selection, "t").unwrap_err().to_string(),
        error
    );
    assert_eq!(check_deleted_name(&backups.catalog, &selection, &OLD.to_string()), Ok(()));

    backups.delete(&topic(NEW, 1));
    backups.back_up(&[]);
    assert!(matches!(backups.choose("t", None), Err(ReadError::Ambiguous { count: 2, .. })));
}

#[test]
fn prefers_id_to_copy_that_is_named_after_it() {
    let (mut backups, id) = (Backups::default(), OLD.to_string());
    backups.back_up(&[TopicBackup { name: id.clone(), ..topic(NEW, 1) }, topic(OLD, 1)]);
    assert_eq!(backups.choose(&id, None).unwrap().topic.id, OLD);
    backups.delete(&topic(OLD, 1));
    backups.back_up(&[TopicBackup { name: id.clone(), ..topic(NEW, 1) }]);
    assert_eq!(backups.choose(&id, None).unwrap().topic.id, OLD);
}

#[test]
fn takes_newest_backup_without_stale_partitions() {
    let mut backups = Backups::default();
    (1..3).for_each(|end| backups.back_up(&[topic(OLD, end)]));
    assert_eq!(backups.choose("t", None).unwrap().generation(), 2);
    (0..LISTS_MAX).for_each(|_| backups.back_up(&[stale(2000)]));
    let notes = backups.notes("t", None);
    assert!(
        notes.contains("(generation 2,") && notes.contains("generation 102 is newer"),
        "{notes}"
    );
    assert!(backups.notes("t", Some(3)).contains("stale partitions t-0"));
    backups.catalog.generations.drain(..2);
    assert!(matches!(backups.choose("t", None), Err(ReadError::Partial { generation: 102, .. })));
}

#[test]
fn finds_topic_that_only_old_backup_has() {
    let mut backups = Backups::default();
    assert_eq!(backups.choose("t", None).unwrap_err(), ReadError::NoBackup);
    backups.back_up(&[topic(OLD, 1)]);
    backups.delete(&topic(OLD, 1));
    (0..LISTS_MAX).for_each(|_| backups.back_up(&[]));
    assert_eq!(backups.choose("t", None).unwrap().generation(), 1);
    backups.catalog.deleted_topics.clear();
    assert_eq!(backups.choose("t", None).unwrap_err(), ReadError::NoTopic("t".to_owned()));
    backups.catalog.generations.pop();
    assert_eq!(backups.choose("t", None).unwrap().generation(), 1);
    assert_eq!(backups.choose("t", Some(999)).unwrap_err(), ReadError::NoGeneration(999));
}

#[test]
fn names_backup_from_before_loss_of_same_topic() {
    let mut backups = Backups::default();
    backups.back_up(&[topic(OLD, 9)]);
    backups.delete(&topic(OLD, 9));
    backups.back_up(&[topic(OLD, 1)]);
    assert!(backups.notes("t", None).contains("generation 1, with 90 bytes, is kept"));
}

#[test]
fn counts_bytes_that_retention_deletes_under_new_configs() {
    let mut backups = Backups::default();
    backups.back_up(&[topic(OLD, 5)]);
    let choice = backups.choose("t", None).unwrap();
    for (name, value, expected) in [
        ("segment.ms", "1000", 20),
        ("retention.ms", "1", 50),
        ("retention.ms", "-1", 0),
        ("retention.bytes", "10", 40),
        ("cleanup.policy", "compact", 0),
    ] {
        let configs = [(name.to_owned(), value.to_owned())].into();
        assert_eq!(choice.expired_bytes(&configs, 102), expected, "{name}={value}");
    }
    assert!(choice.notes(&BTreeMap::new(), 102)[1].contains("deletes 20 of the 50 bytes"));
}
