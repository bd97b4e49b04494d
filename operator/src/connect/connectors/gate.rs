//! Keeps a mirror from copying into topics that the operator has not checked. No I/O.
//!
//! MirrorMaker creates topics without the retention that they inherit in the source, so the target
//! could delete old records as they arrive. If the operator has not measured the source, only
//! MirrorMaker's tasks can name the topics, and a paused connector has none. So the connector runs
//! with an invalid consumer config: its tasks get their partitions, but fail before they read.

use barnabas_connect_client::{Config, State};
use barnabas_crds::KafkaMirror;
use barnabas_crds::connector::TargetState;
use kube::ResourceExt;

use super::desired::Desired;
use super::guard::LiveConnector;
use super::references::Part;
use super::session::Listing;

/// An integer config that only the tasks parse. `lag::TaskConfig` has the name too.
pub(super) const KEY: &str = "source.consumer.max.poll.records";
/// Explains the failure in the workers' log.
const TEXT: &str = "held until the operator has checked the topics";

/// The value of [`KEY`], which differs for each spec.
pub(super) fn value(mirror: &KafkaMirror) -> String {
    let (uid, generation) = (mirror.uid(), mirror.metadata.generation);
    format!("{TEXT} ({}/{})", uid.unwrap_or_default(), generation.unwrap_or_default())
}

pub(super) fn is_closed(config: &Config) -> bool {
    config.get(KEY).is_some_and(|it| it.starts_with(TEXT))
}

/// Closes the gate of a source connector whose topics are unchecked, if it is about to start on
/// new topics without waiting for a measurement. A closed gate stays closed.
pub(super) fn close(
    source: &mut Desired,
    live: Option<LiveConnector>,
    mirror: &KafkaMirror,
    awaits_source: bool,
) {
    let is_new =
        |it: LiveConnector| it.is_outdated || matches!(it.state, State::Stopped | State::Paused);
    let starts = source.state == TargetState::Running && live.is_none_or(is_new);
    if (starts && !awaits_source || live.is_some_and(|it| it.is_gated))
        && let Ok(config) = &mut source.config
    {
        config.insert(KEY.to_owned(), vec![Part::Literal(value(mirror))]);
    }
}

/// Shows the tasks that failed at the gate as not started, so that they are neither reported nor
/// restarted. The config that opens the gate restarts them.
pub(super) fn hide_failures(listing: &mut Listing) {
    for task in listing.values_mut().flat_map(|it| it.tasks.values_mut()) {
        if task.state == State::Failed && task.trace.as_ref().is_some_and(|it| it.contains(TEXT)) {
            (task.state, task.trace) = (State::Unassigned, None);
        }
    }
}
