//! The conditions, Events and deadlines of a custom resource.

use jiff::Timestamp;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::kubernetes::items;
use crate::output::Table;

pub(crate) fn conditions(object: &DynamicObject) -> Table {
    let mut conditions = Table::new(&["type", "status", "since", "reason", "message"]);
    for it in items(&object.data["status"]["conditions"]) {
        let since = it["lastTransitionTime"].clone();
        let [kind, status] = ["type", "status"].map(|field| it[field].clone());
        conditions.push([kind, status, since, it["reason"].clone(), it["message"].clone()]);
    }
    conditions
}

/// Returns the whole days until `expiry`, or `None` if it is not a timestamp.
pub(crate) fn days_left(expiry: &Value, now: Timestamp) -> Option<i64> {
    let expiry: Timestamp = expiry.as_str()?.parse().ok()?;
    Some(((expiry.as_second() - now.as_second()) / 86_400).max(0))
}

/// Lists the most recent Events, newest first.
pub(crate) fn recent_events(events: Vec<Value>, max: usize) -> Table {
    // The timestamp field depends on the component that emitted the Event.
    let time = |event: &Value| {
        let times = [&event["series"]["lastObservedTime"], &event["lastTimestamp"]];
        let time = times.into_iter().find(|time| !time.is_null());
        time.unwrap_or(&event["eventTime"]).as_str().unwrap_or_default().to_owned()
    };
    let mut events: Vec<(String, Value)> =
        events.into_iter().map(|event| (time(&event), event)).collect();
    events.sort_by(|(one, _), (other, _)| other.cmp(one));
    let mut table = Table::new(&["time", "type", "reason", "message"]);
    for (time, event) in events.into_iter().take(max) {
        let [kind, reason, message] =
            ["type", "reason", "message"].map(|field| event[field].clone());
        table.push([json!(time), kind, reason, message]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::{Format, Report};

    #[test]
    fn sorts_events_newest_first() {
        let events = vec![
            json!({"lastTimestamp": "2026-01-01T00:00:01Z", "reason": "a"}),
            json!({"eventTime": "2026-01-01T00:00:03.5Z", "lastTimestamp": null, "reason": "b"}),
            json!({"eventTime": "2026-01-01T00:00:00Z", "reason": "c",
                   "series": {"lastObservedTime": "2026-01-01T00:00:02Z"}}),
        ];
        let shown = Report::from_table("events", recent_events(events, 10)).render(Format::Json);
        let shown: Value = serde_json::from_str(&shown).unwrap();
        let reasons = items(&shown).filter_map(|event| event["reason"].as_str());
        assert_eq!(reasons.collect::<String>(), "bca");
    }
}
