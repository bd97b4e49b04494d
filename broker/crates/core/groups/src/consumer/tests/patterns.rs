use std::collections::BTreeMap;

use barnabas_wire::ErrorCode;

use super::{Consumer, send, set_topics, settle, start};
use crate::bench::{Bench, GROUP};
use crate::{Step, TopicPattern};

/// A member that is subscribed to a pattern alone.
fn with_pattern(id: &'static str, pattern: &str) -> Consumer {
    Consumer { topics: Vec::new(), pattern: Some(pattern.into()), ..Consumer::new(id) }
}

/// Matches the patterns as the shell does.
fn match_with(bench: &mut Bench, patterns: &[String], topics: &[&str], version: i64) {
    let matching = |text: &String| {
        let pattern = TopicPattern::new(text).unwrap();
        let names = topics.iter().filter(|topic| pattern.matches(topic));
        (text.clone(), names.map(|name| (*name).to_owned()).collect())
    };
    let matches: BTreeMap<String, Vec<String>> = patterns.iter().map(matching).collect();
    let mut step = Step::default();
    let now_ms = bench.now_ms;
    bench.coordinator.take_matches(GROUP, matches, version, now_ms, &mut step).unwrap();
    bench.take(step);
}

#[test]
fn a_member_gets_the_topics_that_match_its_pattern() {
    let mut bench = start();
    set_topics(&mut bench, 1, &[("t", 4), ("u", 2)]);
    let mut a = with_pattern("a", "u.*");
    let answer = send(&mut bench, &a.complete());
    a.take(&answer.response);
    assert_eq!(answer.unmatched, ["u.*"]);
    assert!(a.partitions().is_empty());
    match_with(&mut bench, &answer.unmatched, &["t", "u"], 1);
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions(), [0, 1]);
    assert!(bench.replayed().describe_consumer_group(GROUP).is_ok());
}

#[test]
fn the_first_topics_of_a_pattern_are_assigned_at_once() {
    let mut bench = Bench::new();
    bench.wait(10_000);
    set_topics(&mut bench, 1, &[("u", 2)]);
    let mut a = with_pattern("a", "u.*");
    let answer = send(&mut bench, &a.complete());
    a.take(&answer.response);
    match_with(&mut bench, &answer.unmatched, &["u"], 1);
    a.beat(&mut bench);
    assert_eq!(a.partitions(), [0, 1], "the interval between assignments begins with the first");
}

#[test]
fn new_topics_are_matched_when_they_are_there() {
    let mut bench = start();
    let mut a = with_pattern("a", "u.*");
    let answer = send(&mut bench, &a.complete());
    a.take(&answer.response);
    match_with(&mut bench, &answer.unmatched, &["t"], 1);
    let epoch = a.epoch;
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.epoch, epoch, "no topic is no news");
    bench.wait(10_000);
    assert!(send(&mut bench, &a.short()).unmatched.is_empty());
    set_topics(&mut bench, 2, &[("t", 4), ("u", 2)]);
    let again = send(&mut bench, &a.short()).unmatched;
    assert_eq!(again, ["u.*"]);
    assert!(send(&mut bench, &a.short()).unmatched.is_empty(), "one at a time");
    match_with(&mut bench, &again, &["t", "u"], 2);
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions(), [0, 1]);
}

#[test]
fn others_get_the_partitions_of_a_member_whose_new_pattern_matches_nothing() {
    let mut bench = start();
    let (mut a, mut b) = (with_pattern("a", "t.*"), Consumer::new("b"));
    let answer = send(&mut bench, &a.complete());
    a.take(&answer.response);
    match_with(&mut bench, &answer.unmatched, &["t"], 1);
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    assert_eq!(b.partitions().len(), 2);
    bench.wait(10_000);
    a.pattern = Some("u.*".into());
    let answer = send(&mut bench, &a.complete());
    a.take(&answer.response);
    assert_eq!(answer.unmatched, ["u.*"]);
    match_with(&mut bench, &answer.unmatched, &["t"], 1);
    settle(&mut bench, &mut [&mut a, &mut b]);
    assert_eq!(b.partitions().len(), 4);
}

#[test]
fn what_is_no_pattern_is_refused() {
    let mut bench = start();
    let response = send(&mut bench, &with_pattern("a", "(").complete()).response;
    assert_eq!(response.error_code, ErrorCode::INVALID_REGULAR_EXPRESSION);
    assert_eq!(bench.coordinator.groups_len(), 0);
}
