//! Manages the one link of a target.

use std::time::Duration;

use barnabas_client::cluster::link_wire::{self, LinkCall};
use barnabas_metadata::link::{
    DesiredState, LinkDefinition, LinkRequest, LinkState, LinkStatus, Selection,
};
use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_wire::ErrorCode;

use crate::cases::deployment::Deployment;
use crate::cluster;

const NAME: &str = "bench";
const DESCRIBE_CONFIGS_VERSION: i16 = 4;
const ALTER_CONFIGS_VERSION: i16 = 1;
const PROMOTION_TIMEOUT: Duration = Duration::from_secs(120);

/// A link with default settings, for the topics and groups that match `pattern`.
pub(super) fn definition(source: &Deployment, pattern: &str) -> LinkDefinition {
    let selection = Selection { include: vec![pattern.to_owned()], exclude: Vec::new() };
    LinkDefinition {
        bootstrap: source.cluster.bootstrap(),
        topics: selection.clone(),
        groups: selection,
        ..LinkDefinition::default()
    }
}

pub(super) fn has_links(target: &Deployment) -> Result<bool> {
    let request = LinkCall::List.request();
    let response = target.cluster.connect(0)?.request(&request, DESCRIBE_CONFIGS_VERSION)?;
    Ok(response.results.iter().all(|it| it.error_code != ErrorCode::INVALID_REQUEST))
}

pub(super) fn create(target: &Deployment, definition: &LinkDefinition) -> Result<()> {
    cluster::enable_extensions(&target.cluster)?;
    put(target, definition.clone(), None)
}

/// Requests a promotion and waits until it has finished.
pub(super) fn promote(target: &Deployment, current: LinkDefinition) -> Result<()> {
    let promoted = LinkDefinition { state: DesiredState::Promoted, ..current.clone() };
    put(target, promoted, Some(current))?;
    let request = LinkCall::Status { name: NAME.to_owned(), with_topics: false }.request();
    let mut connection = Connection::open(&target.address()?)?;
    until("the link is promoted", PROMOTION_TIMEOUT, || {
        let response = connection.request(&request, DESCRIBE_CONFIGS_VERSION)?;
        let status: LinkStatus = link_wire::parse_reply(response)?;
        Ok((status.link.state() != LinkState::Promoted).then(|| format!("{status:?}")))
    })?;
    Ok(())
}

fn put(target: &Deployment, new: LinkDefinition, old: Option<LinkDefinition>) -> Result<()> {
    let (name, definition, expected) = (NAME.to_owned(), Box::new(new), old.map(Box::new));
    let request = link_wire::change_request(&LinkRequest::Put { name, definition, expected });
    let response = target.cluster.connect(0)?.request(&request, ALTER_CONFIGS_VERSION)?;
    let is_stored = response.responses.iter().all(|it| it.error_code == ErrorCode::NONE);
    ensure!(is_stored, "the link was rejected: {response:?}");
    Ok(())
}
