//! Keeps a mirror from copying into topics that the operator has not prepared. No I/O.
//!
//! MirrorMaker creates topics without the retention that they inherit in the source, so the target
//! could delete old records as they arrive. The source connector therefore gets the names of the
//! prepared topics instead of the spec's patterns.
//!
//! If the operator cannot list the source's topics, only MirrorMaker's tasks can name them. So a
//! discovery connector runs with the patterns and an invalid consumer config: its tasks get their
//! partitions, but fail before they read.

use barnabas_connect_client::{Config, State};
use barnabas_crds::KafkaMirror;
use barnabas_crds::mirror::NameFilter;

use super::desired::Desired;
use super::mirror::{PATTERNS, TOPICS, regex};
use super::references::Part;
use super::session::Listing;
use crate::condition::Health;
use crate::kafka::Copies;
use crate::reason::Reason;

/// An integer config that only the tasks parse.
pub(super) const KEY: &str = "source.consumer.max.poll.records";
/// Explains the failure in the workers' log.
const TEXT: &str = "held until the operator has checked the topics";
/// A regular expression that matches no name.
const NOTHING: &str = "(?!)";
/// Each task's config repeats the list, and must fit into one record of the config topic.
const LIST_BYTES_MAX: usize = 512 << 10;

/// The discovery connector of a mirror with this `source` connector.
pub(super) fn discovery(mirror: &KafkaMirror, source: &Desired) -> Desired {
    let mut desired = Desired { name: mirror.discovery_connector(), ..source.clone() };
    if let Ok(config) = &mut desired.config {
        config.insert("name".to_owned(), vec![Part::Literal(desired.name.clone())]);
        config.insert(KEY.to_owned(), vec![Part::Literal(TEXT.to_owned())]);
    }
    desired
}

/// Restricts a source connector to the prepared topics. Without current `copies`, it keeps those of
/// its `live` config, so a connector that still has patterns is not restarted.
pub(super) fn restrict(
    source: &mut Desired,
    copies: Option<&Copies>,
    live: Option<&Config>,
    filter: &NameFilter,
) {
    let Ok(config) = &mut source.config else { return };
    let is_closed = |live: &Config| live.get(KEY).is_some_and(|it| it.starts_with(TEXT));
    let names: Vec<String> = match (copies, live) {
        (Some(copies), _) => copies.prepared.iter().map(|it| regex(it)).collect(),
        (None, Some(live)) if live.contains_key(PATTERNS) => {
            let listed = live.get(TOPICS).into_iter().flat_map(|it| it.split(','));
            let is_selected = |it: &&str| filter.selects(&it.replace('\\', ""));
            listed.filter(is_selected).map(str::to_owned).collect()
        }
        (None, Some(live)) if !is_closed(live) => return,
        (None, _) => Vec::new(),
    };
    let list = if names.is_empty() { NOTHING.to_owned() } else { names.join(",") };
    if list.len() > LIST_BYTES_MAX {
        let message = format!(
            "the names of the {} selected topics exceed {LIST_BYTES_MAX} bytes: divide them among \
             several KafkaMirrors",
            names.len()
        );
        source.config = Err(Health::stalled(Reason::TooManyTopics, message).into());
    } else if let Some(patterns) = config.insert(TOPICS.to_owned(), vec![Part::Literal(list)]) {
        config.insert(PATTERNS.to_owned(), patterns);
    }
}

/// Shows the tasks that failed at the gate as not started, so that they are not restarted.
pub(super) fn hide_failures(listing: &mut Listing) {
    for task in listing.values_mut().flat_map(|it| it.tasks.values_mut()) {
        if task.state == State::Failed && task.trace.as_ref().is_some_and(|it| it.contains(TEXT)) {
            (task.state, task.trace) = (State::Unassigned, None);
        }
    }
}
