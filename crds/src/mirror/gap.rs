//! Records that a source deleted before they were copied.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Annotation with an RFC 3339 time. Gaps that were found up to that time cause no warning.
pub const ACCEPT_GAPS: &str = "kafka.barnabas.dev/accept-gaps";

/// Source offsets that were deleted before they were copied. Spans all gaps of a partition.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MirrorGap {
    /// The name of the topic.
    pub topic: String,
    /// The index of the partition.
    pub partition: i32,
    /// The first offset that was not copied.
    pub start: i64,
    /// The offset after the last one that was not copied.
    pub end: i64,
    /// When the gap was found, or last grew.
    pub time: Time,
}

impl MirrorGap {
    /// Whether the annotations of the KafkaMirror accept this gap.
    #[must_use]
    pub fn is_accepted(&self, annotations: &BTreeMap<String, String>) -> bool {
        let until = annotations.get(ACCEPT_GAPS).and_then(|text| text.parse().ok().map(Time));
        until.is_some_and(|until| self.time.0.as_second() <= until.0.as_second())
    }

    /// Describes the latest gap and the next step, unless all gaps are accepted.
    #[must_use]
    pub fn warning(gaps: &[Self], annotations: &BTreeMap<String, String>) -> Option<String> {
        let open = gaps.iter().filter(|it| !it.is_accepted(annotations));
        let Self { topic, partition, start, end, time } = open.max_by_key(|it| it.time.0)?;
        Some(format!(
            "the source deleted offsets {start} to {} of {topic}-{partition} before they were \
             copied: review status.gaps of the KafkaMirror, then annotate it with {ACCEPT_GAPS}={}",
            end.saturating_sub(1),
            time.0.strftime("%Y-%m-%dT%H:%M:%SZ")
        ))
    }
}
