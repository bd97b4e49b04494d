use std::sync::{Arc, Mutex};

use barnabas_wire::api::create_topics::{
    CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use barnabas_wire::api::metadata::{MetadataResponse, MetadataResponseTopic};
use barnabas_wire::{ApiKey, Uuid};
use bytes::Bytes;

use super::*;
use crate::fake::broker::{Call, FakeBroker, versions};
use crate::fake::{APIS, FakeKafka};

/// A cluster whose topics have only inherited configs, and IDs that count their creations.
#[derive(Clone, Default)]
struct Topics(FakeKafka, Arc<Mutex<BTreeMap<String, u8>>>);

impl Topics {
    /// Each entry is a name and its `retention.ms`.
    fn with(topics: &str) -> Self {
        let all = Self::default();
        for (name, ms) in configs(topics) {
            all.create(&name, configs(&format!("retention.ms={ms}")));
        }
        all
    }

    fn create(&self, name: &str, own: TopicConfigs) {
        let mut all = configs("cleanup.policy=delete retention.bytes=-1 retention.ms=9");
        all.extend(own);
        self.0.state().groups.insert(name.to_owned(), all);
        *self.1.lock().unwrap().entry(name.to_owned()).or_default() += 1;
    }

    fn retention(&self, name: &str) -> Option<String> {
        Some(self.0.state().groups.get(name)?["retention.ms"].clone())
    }

    fn target(&self) -> MirrorTarget {
        MirrorTarget {
            admin: self.admin(),
            filter: NameFilter { include: vec!["*".to_owned()], exclude: Vec::new() },
            may_compare: Box::new(|_| true),
            may_create: Box::new(|name| name != "limited"),
            reference_topic: "reference".to_owned(),
            replicas: -1,
            known_ids: Some(BTreeMap::new()),
            is_resuming: true,
            unread_before: BTreeMap::new(),
            has_discovery: false,
            managed: names("managed"),
            repairs: true,
        }
    }
}

impl FakeBroker for Topics {
    async fn respond(&self, call: Call) -> Option<Bytes> {
        Some(match call.key() {
            ApiKey::ApiVersions => {
                let own = [ApiKey::Metadata, ApiKey::CreateTopics];
                call.reply(&versions(APIS.into_iter().chain(own)))
            }
            ApiKey::Metadata => {
                let topic = |(name, id): (&String, &u8)| MetadataResponseTopic {
                    name: Some(name.clone()),
                    topic_id: Uuid([*id; 16]),
                    ..Default::default()
                };
                let topics = self.1.lock().unwrap().iter().map(topic).collect();
                call.reply(&MetadataResponse { topics, ..Default::default() })
            }
            ApiKey::CreateTopics => {
                let mut response = CreateTopicsResponse::default();
                for it in call.request::<CreateTopicsRequest>().topics {
                    let own = it.configs.into_iter().map(|it| (it.name, it.value.unwrap()));
                    self.create(&it.name, own.collect());
                    response
                        .topics
                        .push(CreatableTopicResult { name: it.name, ..Default::default() });
                }
                call.reply(&response)
            }
            _ => self.0.respond(call).await?,
        })
    }
}

fn names(text: &str) -> BTreeSet<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// `lists` has the selected topics, those with offsets, and those whose copies are empty.
async fn reconcile(target: &MirrorTarget, source: Option<&Topics>, lists: [&str; 3]) -> Copies {
    let [selected, started, empty] = lists.map(names);
    let counts = selected.into_iter().map(|it| (it, 1)).collect();
    let source = source.map(FakeBroker::admin);
    target.reconcile(source.as_ref().map(|it| &it.client), &counts, &started, &empty).await.unwrap()
}

fn configs(text: &str) -> TopicConfigs {
    let pairs = text.split_whitespace().filter_map(|it| it.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn topic(inherited: &str, own: &str) -> Described {
    let effective = configs(&format!("{inherited} {own}"));
    Described { effective, overrides: configs(own), ..Described::default() }
}

#[tokio::test(start_paused = true)]
async fn prepares_topic_only_once_its_retention_is_set() {
    let source = Topics::with("new=20 short=20 managed=20 limited=20 equal=9");
    let kafka = Topics::with("short=9 managed=9 equal=9 unknown=9");
    let (mut target, all) = (kafka.target(), "equal hidden limited managed new short unknown");
    let first = reconcile(&target, Some(&source), [all, "", ""]).await;
    assert_eq!((first.prepared, first.withheld.count), (names("equal hidden new"), 4));
    for (name, expected) in
        [("new", "20"), ("short", "20"), ("hidden", "-1"), ("managed", "9"), ("unknown", "9")]
    {
        assert_eq!(kafka.retention(name).unwrap(), expected, "{name}");
    }
    let second = reconcile(&target, Some(&source), [all, "unknown", ""]).await;
    assert_eq!(second.prepared, names("equal hidden new short unknown"));

    target.repairs = false;
    kafka.create("short", configs(""));
    assert_eq!(reconcile(&target, Some(&source), [all, "", ""]).await.prepared, names(all));
    assert_eq!(kafka.retention("short").unwrap(), "9");
}

#[tokio::test(start_paused = true)]
async fn lifts_retention_of_new_copies_without_source() {
    let kafka = Topics::with("new=9 managed=9 started=9");
    let target = MirrorTarget { has_discovery: true, ..kafka.target() };
    let copies = reconcile(&target, None, ["new managed started", "started", ""]).await;
    assert_eq!(copies.prepared, names("new started"));
    assert_eq!(
        ["new", "managed", "started"].map(|it| kafka.retention(it).unwrap()),
        ["-1", "9", "9"]
    );
}

#[tokio::test(start_paused = true)]
async fn finds_copy_that_is_missing_empty_or_has_another_id() {
    let (source, kafka) = (Topics::with("t=9"), Topics::default());
    let mut target = kafka.target();
    let check = async |target: &MirrorTarget, started: &str, empty: &str| {
        let copies = reconcile(target, Some(&source), ["t", started, empty]).await;
        assert_eq!(copies.prepared.is_empty(), copies.recreated.is_some());
        copies
    };
    assert!(check(&target, "t", "").await.recreated.is_some() && kafka.retention("t").is_none());
    assert_eq!(check(&target, "", "").await.recreated, None, "the offsets were removed");
    assert_eq!(target.unidentified(&names("t")), ["t"]);
    assert!(check(&target, "t", "t").await.recreated.is_some());

    target.known_ids = Some(check(&target, "t", "").await.ids);
    assert!(target.unidentified(&names("t")).is_empty());
    assert_eq!(check(&target, "t", "").await.recreated, None);
    kafka.create("t", configs(""));
    assert_eq!(check(&target, "t", "").await.recreated.unwrap(), "t");
    target.known_ids = None;
    assert_eq!(check(&target, "t", "").await.recreated, None, "the user accepts it");
}

#[test]
fn tells_chosen_retention_from_missing_configs() {
    let with = |own: &str| topic("cleanup.policy=delete retention.ms=9 retention.bytes=-1", own);
    for (source, target, expected) in [
        (with(""), "", (0, 0)),
        (with(""), "retention.bytes=5", (0, 1)),
        (with("retention.ms=-1"), "retention.bytes=5", (1, 0)),
        (with("cleanup.policy=compact"), "cleanup.policy=delete retention.ms=5", (1, 0)),
        (Described::default(), "", (1, 0)),
    ] {
        let mut copies = Copies::default();
        copies.compare("t", &source, &with(target));
        let counts = (copies.configs_not_copied.count, copies.shorter_retention.count);
        assert_eq!(counts, expected, "{target}");
    }
}

#[test]
fn copies_dynamic_broker_configs_and_segment_size() {
    let source = Described { dynamic: configs("segment.bytes=5"), ..Described::default() };
    assert_eq!(source.for_copy(&configs("")), configs("segment.bytes=1048576"));
    assert_eq!(topic("segment.bytes=9", "").additions(&source).len(), 1);
}

#[test]
fn copies_inherited_configs_and_keeps_overrides_of_target() {
    let source = topic("retention.ms=-1", "segment.ms=5 message.format.version=3.0-IV1");
    let created = source.for_copy(&configs("retention.ms=9"));
    assert_eq!(created, configs("retention.ms=-1 segment.ms=5"));
    assert!(topic("retention.ms=9", "").additions(&source).keys().eq(["retention.ms"]));
    assert!(topic("", "retention.ms=9").additions(&source).is_empty());
    assert!(Described::default().additions(&source).is_empty());
}

#[test]
fn unchecked_copy_keeps_at_least_as_much_as_source() {
    for (source, own, expected) in [
        ("", "", "retention.ms=-1"),
        ("", "retention.ms=5", ""),
        ("cleanup.policy=compact retention.ms=9", "", "retention.ms=-1"),
        ("cleanup.policy=delete retention.ms=20", "", "retention.ms=20"),
        ("cleanup.policy=delete retention.ms=5", "", ""),
    ] {
        let copy = topic("cleanup.policy=delete retention.ms=9 retention.bytes=-1", own);
        let added = copy.additions(&topic(source, "").without_policy());
        let added: TopicConfigs =
            added.into_iter().map(|(name, value)| (name, value.unwrap())).collect();
        assert_eq!(added, configs(expected), "{source}");
    }
}

#[tokio::test]
async fn withholds_topic_that_would_be_renamed_unless_started_or_accepted() {
    for (started, repairs, withheld) in [("", true, 1), ("a.heartbeats", true, 0), ("", false, 0)] {
        let may_compare = Box::new(|name: &str| !is_renamed(name));
        let target = MirrorTarget { may_compare, repairs, ..Topics::default().target() };
        let copies = reconcile(&target, None, ["a.heartbeats", started, ""]).await;
        assert_eq!((copies.withheld.count, copies.prepared.len()), (withheld, 1 - withheld));
    }
}
