//! The eviction API and the disruption controller.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::api::{SETS, is_terminating, name, ordinal, ordinals, owners, uid};
use super::rules;
use super::world::World;

pub(super) const BUDGETS: &str = "poddisruptionbudgets";

/// Requests an eviction, and returns whether it was granted.
pub(super) fn evict(world: &mut World, pod_name: &str) -> bool {
    let pod = world.api.get("pods", pod_name).cloned().unwrap();
    let budget = world.api.get(BUDGETS, "events").filter(|it| selects(it, &pod)).cloned();
    let is_guarded = !is_terminating(&pod) && pod["status"]["phase"] != "Pending";
    if let Some(budget) = budget.filter(|_| is_guarded) {
        let (healthy, desired) = counts(world, &budget);
        let ignores_budget = !is_ready(&pod)
            && (budget["spec"]["unhealthyPodEvictionPolicy"] == "AlwaysAllow"
                || healthy >= desired && desired > 0);
        if !ignores_budget {
            if healthy <= desired {
                return false;
            }
            // The controller removes the entry once it sees the pod terminate.
            for entry in [json!({pod_name: world.api.now.to_string()}), Value::Null] {
                world.api.patch(BUDGETS, "events", &json!({"status": {"disruptedPods": entry}}));
            }
        }
    }
    println!("evicting {pod_name}");
    rules::assert_can_evict(world, ordinal(pod_name));
    world.api.delete("pods", pod_name);
    world.stop_terminating();
    true
}

pub(super) fn is_ready(pod: &Value) -> bool {
    let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|it| it["type"] == "Ready" && it["status"] == "True")
}

/// Returns `currentHealthy` and `desiredHealthy`. The latter counts all replicas of each
/// StatefulSet that has a selected pod, including those that the selector leaves out.
fn counts(world: &World, budget: &Value) -> (usize, usize) {
    let selected = || world.api.list("pods").filter(|it| selects(budget, it));
    let sets: BTreeSet<&str> = selected().flat_map(owners).collect();
    let sets = world.api.list(SETS).filter(|it| sets.contains(uid(it)));
    let expected: usize = sets.map(|it| ordinals(it).len()).sum();
    let unavailable = budget["spec"]["maxUnavailable"].as_u64().unwrap().try_into().unwrap();
    let healthy = selected().filter(|it| is_ready(it) && !is_terminating(it)).count();
    (if expected == 0 { 0 } else { healthy }, expected.saturating_sub(unavailable))
}

fn selects(budget: &Value, pod: &Value) -> bool {
    let (selector, labels) = (&budget["spec"]["selector"], &pod["metadata"]["labels"]);
    let mut terms = selector["matchExpressions"].as_array().into_iter().flatten();
    selector["matchLabels"].as_object().unwrap().iter().all(|(key, value)| labels[key] == *value)
        && terms.all(|term| {
            assert_eq!(term["operator"], "NotIn", "in the budget {}", name(budget));
            !term["values"].as_array().unwrap().contains(&labels[term["key"].as_str().unwrap()])
        })
}
