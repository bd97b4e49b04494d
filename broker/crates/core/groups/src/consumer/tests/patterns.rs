use std::collections::BTreeMap;

use barnabas_wire::ErrorCode;

use super::{Consumer, run_until_stable, send, set_topics, start};
use crate::fixture::{Fixture, GROUP};
use crate::{GroupOutput, TopicPattern};

/// A member that subscribes by pattern only.
fn with_pattern(id: &'static str, pattern: &str) -> Consumer {
    Consumer { topics: Vec::new(), pattern: Some(pattern.into()), ..Consumer::new(id) }
}

/// Resolves the patterns as the broker does.
fn match_with(fixture: &mut Fixture, patterns: &[String], topics: &[&str], version: i64) {
    let matching = |text: &String| {
        let pattern = TopicPattern::new(text).unwrap();
        let names = topics.iter().filter(|topic| pattern.matches(topic));
        (text.clone(), names.map(|name| (*name).to_owned()).collect())
    };
    let matches: BTreeMap<String, Vec<String>> = patterns.iter().map(matching).collect();
    let mut output = GroupOutput::default();
    let now_ms = fixture.now_ms;
    fixture.coordinator.apply_matches(GROUP, matches, version, now_ms, &mut output).unwrap();
    fixture.collect_output(output);
}

#[test]
fn assigns_topics_matching_pattern() {
    let mut fixture = start();
    set_topics(&mut fixture, 1, &[("t", 4), ("u", 2)]);
    let mut a = with_pattern("a", "u.*");
    let result = send(&mut fixture, &a.full_heartbeat());
    a.apply_response(&result.response);
    assert_eq!(result.unmatched, ["u.*"]);
    assert!(a.partitions().is_empty());
    match_with(&mut fixture, &result.unmatched, &["t", "u"], 1);
    run_until_stable(&mut fixture, &mut [&mut a]);
    assert_eq!(a.partitions(), [0, 1]);
    assert!(fixture.replayed().describe_consumer_group(GROUP).is_ok());
}

#[test]
fn assigns_first_pattern_matches_immediately() {
    let mut fixture = Fixture::new();
    fixture.advance(10_000);
    set_topics(&mut fixture, 1, &[("u", 2)]);
    let mut a = with_pattern("a", "u.*");
    let result = send(&mut fixture, &a.full_heartbeat());
    a.apply_response(&result.response);
    match_with(&mut fixture, &result.unmatched, &["u"], 1);
    a.heartbeat(&mut fixture);
    assert_eq!(
        a.partitions(),
        [0, 1],
        "the assignment interval must not delay the first assignment"
    );
}

#[test]
fn new_topics_trigger_pattern_resolution() {
    let mut fixture = start();
    let mut a = with_pattern("a", "u.*");
    let result = send(&mut fixture, &a.full_heartbeat());
    a.apply_response(&result.response);
    match_with(&mut fixture, &result.unmatched, &["t"], 1);
    let epoch = a.epoch;
    run_until_stable(&mut fixture, &mut [&mut a]);
    assert_eq!(a.epoch, epoch, "an empty match must not bump the epoch");
    fixture.advance(10_000);
    assert!(send(&mut fixture, &a.minimal_heartbeat()).unmatched.is_empty());
    set_topics(&mut fixture, 2, &[("t", 4), ("u", 2)]);
    let patterns = send(&mut fixture, &a.minimal_heartbeat()).unmatched;
    assert_eq!(patterns, ["u.*"]);
    assert!(
        send(&mut fixture, &a.minimal_heartbeat()).unmatched.is_empty(),
        "only one resolution at a time"
    );
    match_with(&mut fixture, &patterns, &["t", "u"], 2);
    run_until_stable(&mut fixture, &mut [&mut a]);
    assert_eq!(a.partitions(), [0, 1]);
}

#[test]
fn reassigns_partitions_when_new_pattern_matches_nothing() {
    let mut fixture = start();
    let (mut a, mut b) = (with_pattern("a", "t.*"), Consumer::new("b"));
    let result = send(&mut fixture, &a.full_heartbeat());
    a.apply_response(&result.response);
    match_with(&mut fixture, &result.unmatched, &["t"], 1);
    b.join(&mut fixture);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    assert_eq!(b.partitions().len(), 2);
    fixture.advance(10_000);
    a.pattern = Some("u.*".into());
    let result = send(&mut fixture, &a.full_heartbeat());
    a.apply_response(&result.response);
    assert_eq!(result.unmatched, ["u.*"]);
    match_with(&mut fixture, &result.unmatched, &["t"], 1);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn rejects_invalid_pattern() {
    let mut fixture = start();
    let response = send(&mut fixture, &with_pattern("a", "(").full_heartbeat()).response;
    assert_eq!(response.error_code, ErrorCode::INVALID_REGULAR_EXPRESSION);
    assert_eq!(fixture.coordinator.groups_len(), 0);
}
