//! What the coordinators of a broker share: their statuses, and the signal of a new image.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_link_core::coordinator::Planner;
use barnabas_metadata::Image;
use barnabas_metadata::link::{Link, LinkStatus, Reason, TopicStatus, coordinator_of};
use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::context::LinkContext;

/// The lag and the blockers of an older status count as unknown.
const MAX_AGE: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Board {
    pub image_changed: Notify,
    statuses: Mutex<BTreeMap<String, Arc<Published>>>,
}

#[derive(Debug)]
struct Published {
    at: Instant,
    summary: LinkStatus,
    topics: Vec<TopicStatus>,
}

impl Board {
    /// The link, if this broker has to coordinate it.
    pub(super) fn assigned(context: &LinkContext, name: &str) -> Option<Arc<Link>> {
        let image = context.image.load_full();
        let link = image.links.get(name)?;
        let is_needed = Planner::is_needed(link, context.partitions.clock().wall_ms());
        (is_needed && coordinator_of(&image, name) == Some(context.node_id))
            .then(|| Arc::clone(link))
    }

    /// Checks `condition` after each new image until it holds.
    pub(super) async fn until(&self, condition: impl Fn() -> bool) {
        loop {
            let changed = self.image_changed.notified();
            if condition() {
                return;
            }
            changed.await;
        }
    }

    /// Replaces a link's status, and logs a new state and the first problem of each new reason.
    pub(super) fn publish(&self, mut summary: LinkStatus) {
        let (link, topics) = (summary.link.name.clone(), std::mem::take(&mut summary.topics));
        let new = Arc::new(Published { at: Instant::now(), summary, topics });
        let old = self.statuses.lock().unpoisoned().insert(link.clone(), Arc::clone(&new));
        let state = new.summary.link.state();
        if old.as_ref().is_none_or(|old| old.summary.link.state() != state) {
            tracing::info!(%link, %state, "coordinating cluster link");
        }
        let known = old.iter().flat_map(|old| &old.summary.problems);
        let mut reasons: Vec<_> = known.map(|problem| problem.reason).collect();
        for problem in &new.summary.problems {
            if !reasons.contains(&problem.reason) {
                reasons.push(problem.reason);
                tracing::warn!(%link, reason = problem.reason.as_str(), "{}", problem.message);
            }
        }
    }

    pub(super) fn remove(&self, link: &str) {
        self.statuses.lock().unpoisoned().remove(link);
    }

    pub(super) fn status(&self, image: &Image, link: &Link, with_topics: bool) -> LinkStatus {
        let published = self.statuses.lock().unpoisoned().get(&link.name).cloned();
        let Some(published) = published.filter(|it| {
            it.summary.link.definition == link.definition && it.summary.link.phase == link.phase
        }) else {
            return LinkStatus::stored(image, link, with_topics);
        };
        let mut status = LinkStatus { link: link.clone(), ..published.summary.clone() };
        if with_topics {
            status.topics.clone_from(&published.topics);
        }
        let age = published.at.elapsed();
        if age <= MAX_AGE {
            return status;
        }
        // Rounds are slow while the source times out, and their problem must stay visible.
        if status.problems.iter().all(|it| it.reason == Reason::GroupInUse) {
            return LinkStatus::stored(image, link, with_topics);
        }
        expire_lag(&mut status, age);
        status
    }
}

/// Drops the record lag. The time lag grows instead, because a gap would reset its alert.
fn expire_lag(status: &mut LinkStatus, age: Duration) {
    let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
    let grow = |lag_ms: i64| lag_ms.saturating_add(age_ms);
    (status.lag_records, status.lag_ms) = (None, status.lag_ms.map(grow));
    for topic in &mut status.topics {
        (topic.lag_records, topic.lag_ms) = (None, topic.lag_ms.map(grow));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_status_has_only_time_lag() {
        let (lag_records, lag_ms) = (Some(0), Some(5));
        let topics = vec![TopicStatus { lag_records, lag_ms, ..Default::default() }];
        let mut status = LinkStatus { lag_records, lag_ms, topics, ..Default::default() };
        expire_lag(&mut status, Duration::from_secs(40));
        assert_eq!((status.lag_records, status.lag_ms), (None, Some(40_005)));
        assert_eq!((status.topics[0].lag_records, status.topics[0].lag_ms), (None, Some(40_005)));
    }
}
