//! Selects what the cluster controller learns about KafkaTopics. No I/O.

use std::collections::BTreeMap;

use kube::ResourceExt;

use super::step::TopicStep;
use super::validate::{Intent, Topic};
use crate::kafka::THROTTLED_REPLICAS;
use crate::placement::requirements::{Requirement, Requirements};
use crate::reason::Reason;
use crate::tenant::TenancyDecisions;

/// Returns the requirements of the `topics` that own their Kafka topic. Only a permitted spec that
/// can be applied causes moves. Any other managed topic just keeps moves within its placement.
#[must_use]
pub(super) fn requirements(
    topics: &[Topic],
    steps: &BTreeMap<String, TopicStep>,
    decisions: &TenancyDecisions,
    superseded: &BTreeMap<String, String>,
) -> Requirements {
    let entry = |topic: &Topic| {
        let uid = topic.resource.uid().unwrap_or_default();
        if decisions.foreign.contains(&uid) || superseded.contains_key(&uid) {
            return None;
        }
        let is_permitted =
            !decisions.unknown.contains(&uid) && !decisions.rejected.contains_key(&uid);
        let step = steps.get(&topic.name).filter(|_| is_permitted);
        Some((topic.name.clone(), requirement(topic, step)))
    };
    topics.iter().filter_map(entry).collect()
}

fn requirement(topic: &Topic, step: Option<&TopicStep>) -> Requirement {
    let applies = matches!(
        step,
        Some(
            TopicStep::Nothing
                | TopicStep::Change { .. }
                | TopicStep::Wait { reason: Reason::MovingReplicas, .. }
        )
    );
    let is_managed =
        applies || topic.taken_over_id.is_some() || matches!(step, Some(TopicStep::Create(_)));
    if topic.intent != Intent::Exist || !is_managed {
        return Requirement::default();
    }
    Requirement {
        replicas: topic.replicas.filter(|_| applies).map(|it| usize::from(it.unsigned_abs())),
        placement: topic.placement.clone(),
        tenant_pools: topic.tenant_pools.clone(),
        sets_throttle: THROTTLED_REPLICAS.iter().any(|name| topic.configs.contains_key(*name)),
        is_unmet: matches!(step, Some(TopicStep::Change { misplaced: 1.., .. })),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::topic::plan::tests::resource;
    use crate::topic::validate::validate;

    #[test]
    fn only_permitted_owner_causes_moves() {
        let spec =
            json!({"clusterRef": {"name": "events"}, "replicas": 2, "placement": {"racks": ["a"]}});
        let handed_over =
            |is_taken_over: bool, step, decisions: &TenancyDecisions, owner: Option<&str>| {
                let topic = Topic {
                    taken_over_id: is_taken_over.then(String::new),
                    ..validate(&resource(&spec))
                };
                let steps = [("orders".to_owned(), step)].into();
                let superseded =
                    owner.map(|it| ("1".to_owned(), it.to_owned())).into_iter().collect();
                let all = requirements(&[topic], &steps, decisions, &superseded);
                all.get("orders").map(|it| (it.replicas, it.placement.is_some()))
            };
        let permitted = TenancyDecisions::default();
        let foreign =
            TenancyDecisions { foreign: ["1".to_owned()].into(), ..TenancyDecisions::default() };
        let unknown =
            TenancyDecisions { unknown: ["1".to_owned()].into(), ..TenancyDecisions::default() };
        let stall = || TopicStep::Stall { reason: Reason::Refused, message: String::new() };
        assert_eq!(handed_over(true, TopicStep::Nothing, &permitted, None), Some((Some(2), true)));
        assert_eq!(handed_over(true, TopicStep::Nothing, &foreign, None), None);
        assert_eq!(handed_over(true, TopicStep::Nothing, &permitted, Some("older")), None);
        assert_eq!(handed_over(true, TopicStep::Nothing, &unknown, None), Some((None, true)));
        assert_eq!(handed_over(false, TopicStep::Nothing, &unknown, None), Some((None, false)));
        assert_eq!(handed_over(true, stall(), &permitted, None), Some((None, true)));
        assert_eq!(handed_over(false, stall(), &permitted, None), Some((None, false)));
    }
}
