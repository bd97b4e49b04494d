//! A link with the topics `a` and `b`, both copied up to offset 10, and a group at offset 7 of `a`.

use barnabas_metadata::image::{Delta, Provenance, ResourceConfigs};
use barnabas_metadata::link::*;
use barnabas_metadata::record::{PartitionRecord, TopicRecord};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_wire::Uuid;

use crate::coordinator::*;

const NAMES: [&str; 2] = ["a", "b"];
const FLOOR: i32 = 10_000;

#[derive(Default)]
pub(super) struct Fixture {
    pub planner: Planner,
    pub link: Link,
    pub topics: Vec<LinkedTopic>,
    pub cutovers: Vec<Cutover>,
    pub report: BrokerReport,
    pub source: Observation,
    pub survey: Survey,
    now_ms: i64,
}

impl Fixture {
    pub(super) fn new() -> Self {
        let mut it = Self::default();
        it.link.name = "old".to_owned();
        it.link.definition.topics.include = vec!["*".to_owned()];
        it.link.source_cluster_id = Some("source".to_owned());
        it.source.cluster_id = "source".to_owned();
        let configs =
            [("cleanup.policy", "delete"), ("retention.bytes", "-1"), ("retention.ms", "1000")];
        let configs = ResourceConfigs::from(configs.map(|(k, v)| (k.to_owned(), v.to_owned())));
        for (index, name) in (0_u8..).zip(NAMES) {
            let (topic_id, id) = (Uuid([index + 1; 16]), Uuid([index + 11; 16]));
            it.topics.push(LinkedTopic {
                topic_id,
                link: "old".to_owned(),
                source_topic_id: id,
                access: TopicAccess::Mirroring,
                epoch_floor: FLOOR,
                configs: configs.clone(),
                ..Default::default()
            });
            let partitions = vec![PartitionReport {
                leader_epoch: FLOOR,
                is_verified: true,
                ..Default::default()
            }];
            it.report.topics.push(TopicReport { topic_id, partitions, ..Default::default() });
            it.source
                .topics
                .insert(name.to_owned(), SourceTopic { id, epoch: 0, ends: vec![None] });
            it.survey.configs.insert(name.to_owned(), configs.clone());
            it.write(index.into(), 10, 10);
            it.copy(index.into(), 10);
        }
        it.group().is_empty = true;
        it.commit(7);
        it
    }

    pub(super) fn source_topic(&mut self, topic: usize) -> &mut SourceTopic {
        self.source.topics.get_mut(NAMES[topic]).unwrap()
    }

    pub(super) fn leader(&mut self, topic: usize) -> &mut PartitionReport {
        &mut self.report.topics[topic].partitions[0]
    }

    pub(super) fn group(&mut self) -> &mut SourceGroup {
        self.survey.groups.entry("g".to_owned()).or_default()
    }

    pub(super) fn write(&mut self, topic: usize, offset: i64, stable: i64) {
        self.source_topic(topic).ends[0] = Some(SourceEnd { offset, stable });
    }

    pub(super) fn copy(&mut self, topic: usize, end: i64) {
        self.leader(topic).log_end = end;
        self.leader(topic).committed = end;
    }

    pub(super) fn commit(&mut self, offset: i64) {
        self.group().offsets.insert(("a".to_owned(), 0), (offset, String::new()));
    }

    pub(super) fn configure(&mut self, key: &str, value: &str) {
        self.survey.configs.get_mut("a").unwrap().insert(key.to_owned(), value.to_owned());
    }

    /// Plans a round 10 s after the previous one, without its `Synced` step.
    pub(super) fn round(&mut self) -> Plan {
        let mut plan = self.full_round();
        plan.steps.retain(|step| !matches!(step, LinkStep::Synced { .. }));
        plan
    }

    pub(super) fn full_round(&mut self) -> Plan {
        self.now_ms += 10_000;
        let (image, now_ms) = (self.image(), self.now_ms);
        let observed = self.planner.query(&image, &self.link, now_ms).map(|query| {
            let survey = query.needs_survey.then(|| self.survey.clone());
            Ok(Observation { survey, ..self.source.clone() })
        });
        let round = Round {
            image: &image,
            link: &self.link,
            config: &LiveConfig::default(),
            reports: std::slice::from_ref(&self.report),
            started_ms: now_ms,
            now_ms,
            wall_ms: now_ms,
        };
        self.planner.plan(&round, observed)
    }

    /// The group's offset that the next round stores.
    pub(super) fn synced(&mut self) -> Option<i64> {
        Some(self.round().offsets?.first()?.offsets[0].offset)
    }

    pub(super) fn topic_steps(&mut self) -> Vec<TopicStep> {
        match self.round().steps.pop() {
            Some(LinkStep::Topics(changes)) => changes.into_iter().map(|it| it.step).collect(),
            _ => Vec::new(),
        }
    }

    fn image(&self) -> Image {
        let mut records = vec![self.link.record()];
        for (linked, name) in self.topics.iter().zip(NAMES) {
            let topic_id = linked.topic_id;
            let partition = PartitionRecord {
                partition_id: 0,
                topic_id,
                replicas: vec![1],
                isr: vec![1],
                leader: 1,
                leader_epoch: FLOOR,
                partition_epoch: FLOOR,
                directories: vec![Uuid([99; 16])],
                ..Default::default()
            };
            records.push(TopicRecord { name: name.to_owned(), topic_id }.into());
            records.push(partition.into());
            records.push(linked.record());
            records.extend(Cutover::records(topic_id, &self.cutovers));
        }
        let mut delta = Delta::new(&Image::default());
        for record in &records {
            delta.replay(record).unwrap();
        }
        delta.finish(Provenance::default()).0
    }
}
