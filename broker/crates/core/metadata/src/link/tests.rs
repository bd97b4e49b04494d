use barnabas_wire::Uuid;

use super::*;
use crate::config::MAX_VALUE_LEN;
use crate::image::{ConfigResource, Delta, ImageChanges, Provenance};
use crate::record::{MetadataRecord, RemoveTopicRecord, TopicRecord};

const ID: Uuid = Uuid([7; 16]);

fn definition(address: &str, topics: &str) -> LinkDefinition {
    let include = topics.split(' ').map(str::to_owned).collect();
    let topics = Selection { include, exclude: vec!["*.tmp".to_owned()] };
    LinkDefinition { bootstrap: vec![address.to_owned()], topics, ..LinkDefinition::default() }
}

fn linked(access: TopicAccess) -> MetadataRecord {
    LinkedTopic { topic_id: ID, link: "old".to_owned(), access, ..LinkedTopic::default() }.record()
}

fn with_topic() -> Image {
    apply(&Image::default(), &[TopicRecord { name: "t".to_owned(), topic_id: ID }.into()]).0
}

/// Also checks that a snapshot gives the same image and the same changes.
fn apply(before: &Image, records: &[MetadataRecord]) -> (Image, ImageChanges) {
    let mut delta = Delta::new(before);
    for record in records {
        delta.replay(record).unwrap();
    }
    let (image, changes) = delta.finish(Provenance::default());
    let loaded = Image::from_records(&image.records(), image.provenance).unwrap();
    assert_eq!(loaded.links, image.links);
    assert_eq!(ImageChanges::between(before, &loaded).configs, changes.configs);
    (image, changes)
}

#[test]
fn matches_whole_names_with_globs() {
    for (pattern, name) in [("*", ""), ("a.*", "a.b"), ("a*b*c", "acbbc"), ("**b", "ab")] {
        assert!(glob_matches(pattern, name), "{pattern}");
    }
    for (pattern, name) in [("a", "ab"), ("a.*", "ab"), ("a*a", "a"), ("*b*c*", "cb")] {
        assert!(!glob_matches(pattern, name), "{pattern}");
    }
}

#[test]
fn selects_schemas_only_by_name_and_never_internal_topics() {
    let all = definition("old:9092", "*");
    let selected = ["a", "a.tmp", "_schemas", "__consumer_offsets"].map(|it| all.selects_topic(it));
    assert_eq!(selected, [true, false, false, false]);
    assert!(definition("old:9092", "_schemas").selects_topic("_schemas"));
}

#[test]
fn selects_all_groups_by_default() {
    let mut link = definition("old:9092", "a");
    link.groups.exclude.push("h".to_owned());
    assert_eq!(["g", "h"].map(|it| link.selects_group(it)), [true, false]);
    assert_eq!(link.clone().with_explicit_groups().groups.include, ["*"]);
    link.groups.include.push("f".to_owned());
    assert!(!link.with_explicit_groups().selects_group("g"));
}

#[test]
fn rejects_invalid_definitions() {
    let mut valid = definition("[::1]:9092", "a.*");
    valid.approvals.push("*:position=lost".to_owned());
    assert_eq!(valid.validate(), Ok(()));
    let approving = |it: &str| LinkDefinition { approvals: vec![it.to_owned()], ..valid.clone() };
    assert_eq!(valid.bootstrap_addresses(), [("::1".to_owned(), 9092)]);
    for (invalid, expected) in [
        (definition("old", "a"), "HOST:PORT"),
        (definition("old:1", "a|b"), "regular expression"),
        (definition("old:1", "a _schemas"), "link of its own"),
        (definition("old:1", &"a".repeat(MAX_VALUE_LEN)), "exceeds"),
        (LinkDefinition { credentials: Some("../a".to_owned()), ..valid.clone() }, "credentials"),
        (approving("a"), "KEY=VALUE"),
        (approving("*:positions=lost"), "GROUP:position=lost"),
    ] {
        assert!(invalid.validate().unwrap_err().contains(expected), "{expected}");
    }
}

#[test]
fn reports_access_changes_as_config_changes() {
    let mut image = with_topic();
    for (record, is_changed, is_read_only) in [
        (linked(TopicAccess::Claiming), true, true),
        (linked(TopicAccess::Claiming), false, true),
        (LinkedTopic::removal(ID), true, false),
        (linked(TopicAccess::Released), true, false),
    ] {
        let (next, changes) = apply(&image, &[record]);
        assert_eq!(changes.configs.contains(&ConfigResource::topic("t")), is_changed);
        assert_eq!(next.is_read_only("t"), is_read_only);
        image = next;
    }
}

#[test]
fn keeps_cutovers_until_topic_is_deleted() {
    let (offset, source_end, aborted_transactions) = (i64::MAX, Some(i64::MAX), u32::MAX);
    let cutover = |partition| Cutover { partition, offset, source_end, aborted_transactions };
    let cutovers: Vec<_> = (0..1_000).map(cutover).collect();
    let mut records = Cutover::records(ID, &cutovers);
    for record in &records {
        let MetadataRecord::Config(config) = record else { panic!("not a config") };
        assert!(config.value.as_ref().unwrap().len() <= MAX_VALUE_LEN);
    }
    records.extend([linked(TopicAccess::Released), Link::removal("old")]);
    let (image, _) = apply(&with_topic(), &records);
    assert_eq!(image.links.cutovers(ID), cutovers);
    assert_eq!(image.links.topics_of("old").count(), 0);
    let (deleted, _) = apply(&image, &[RemoveTopicRecord { topic_id: ID }.into()]);
    // The snapshot of an older release still has the entries.
    assert_eq!(apply(&deleted, &records).0.links, Image::default().links);
}

#[test]
fn first_copy_ends_even_if_release_0_4_0_keeps_its_mark() {
    let marked = LinkedTopic { first_copy_ms: Some(50), ..LinkedTopic::default() };
    for (synced_at_ms, phase, is_first) in [
        (None, LinkPhase::Mirroring, true),
        (Some(49), LinkPhase::Finished(CutoverKind::Failover), true),
        (Some(50), LinkPhase::Mirroring, false),
        (None, LinkPhase::Finished(CutoverKind::Promotion), false),
    ] {
        let link = Link { phase, synced_at_ms, ..Link::default() };
        assert_eq!(link.is_first_copy(&marked), is_first, "{link:?}");
        assert!(!link.is_first_copy(&LinkedTopic::default()));
    }
}

#[test]
fn reads_messages_of_release_0_4_0() {
    fn without<T: serde::Serialize + serde::de::DeserializeOwned>(value: &T, new: &[&str]) -> T {
        let mut json = serde_json::to_value(value).unwrap();
        json.as_object_mut().unwrap().retain(|name, _| !new.contains(&name.as_str()));
        serde_json::from_value(json).unwrap()
    }
    let marked = LinkedTopic { first_copy_ms: Some(50), ..LinkedTopic::default() };
    assert_eq!(without(&marked, &["firstCopyMs", "gaps"]), LinkedTopic::default());
    without(&LinkStatus::default(), &["warnings", "offsetsSyncedAtMs"]);
    without(&TopicReport::default(), &["gaps"]);
    without(&PartitionReport::default(), &["isThrottled"]);
    without(&GroupOffsets::default(), &["isGone"]);
    serde_json::from_str::<TopicStep>(r#"{"caughtUp":{"atMs":1}}"#).unwrap();
    serde_json::from_str::<LinkStep>(r#"{"synced":{"atMs":1}}"#).unwrap();
    assert_eq!(Reason::ALL.len(), 26, "0.5.0 cannot parse a status or report with a new reason");
}

#[test]
fn reports_gaps_of_first_copy_without_coordinator() {
    let mut link = Link { name: "old".to_owned(), synced_at_ms: Some(1), ..Link::default() };
    let reasons = |link: &Link, access| {
        let topic = LinkedTopic {
            topic_id: ID,
            link: "old".to_owned(),
            access,
            first_copy_ms: Some(2),
            gaps: CopyGaps { has_skipped: true, may_miss_removals: true },
            ..LinkedTopic::default()
        };
        let status = LinkStatus::stored(&apply(&with_topic(), &[topic.record()]).0, link, false);
        let problems = status.problems.iter().map(|it| it.reason.as_str());
        let warnings = status.warnings.iter().map(|it| it.reason.as_str());
        problems.chain(["|"]).chain(warnings).collect::<Vec<_>>().join(" ")
    };
    let warnings = "| FirstCopyIncomplete RecordsSkipped";
    assert_eq!(reasons(&link, TopicAccess::Mirroring), format!("CompactionMissed {warnings}"));
    assert_eq!(reasons(&link, TopicAccess::Released), format!("{warnings} CompactionMissed"));
    link.definition = definition("old:1", "t");
    link.definition.approvals = vec![format!("t:{COMPACTION_VERIFIED}")];
    assert_eq!(link.definition.validate(), Ok(()));
    assert_eq!(reasons(&link, TopicAccess::Mirroring), format!("{warnings} CompactionMissed"));
    assert_eq!(reasons(&link, TopicAccess::Released), warnings);
}
