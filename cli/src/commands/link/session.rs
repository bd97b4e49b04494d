//! Reads and changes one link, through brokers whose metadata may lag.

use std::time::Duration;

use barnabas_metadata::link::{
    DesiredState, Link, LinkDefinition, LinkPhase, LinkState, LinkStatus, LinkWarning,
};
use tokio::time::{sleep, timeout};

use crate::admin::extensions::explain_kafka_controller;
use crate::cluster::Cluster;
use crate::error::{Error, Result};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a command waits for the coordinator to look at the source.
pub(super) const OBSERVATION_TIMEOUT: Duration = Duration::from_secs(5);

/// The requests of a [`Session`].
pub(super) trait LinkApi {
    async fn status(&self, name: &str, with_topics: bool) -> Result<LinkStatus>;

    async fn put(
        &self,
        name: &str,
        definition: &LinkDefinition,
        expected: Option<&LinkDefinition>,
    ) -> Result<()>;
}

impl LinkApi for Cluster {
    async fn status(&self, name: &str, with_topics: bool) -> Result<LinkStatus> {
        Box::pin(self.link_status(name, with_topics)).await.map_err(|error| {
            if error.is_not_found() {
                return Error::NotFound(format!("link {name} not found: see `barnabas link list`"));
            }
            error.into()
        })
    }

    async fn put(
        &self,
        name: &str,
        definition: &LinkDefinition,
        expected: Option<&LinkDefinition>,
    ) -> Result<()> {
        let outcome = Box::pin(self.put_link(name, definition, expected)).await;
        Ok(outcome.map_err(explain_kafka_controller)?)
    }
}

/// A link's latest known status, whose revision never decreases.
pub(super) struct Session<'a, A> {
    pub api: &'a A,
    pub status: LinkStatus,
}

impl<'a, A: LinkApi> Session<'a, A> {
    pub(super) async fn open(api: &'a A, name: &str) -> Result<Self> {
        Ok(Self { api, status: api.status(name, false).await? })
    }

    pub(super) async fn refresh(&mut self, with_topics: bool) -> Result<()> {
        loop {
            let mut status = self.api.status(&self.status.link.name, with_topics).await?;
            if status.link.revision >= self.status.link.revision {
                keep_group_warnings(&self.status, &mut status);
                self.status = status;
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Polls, also through errors, and returns whether `is_done` held within `limit`.
    pub(super) async fn until(
        &mut self,
        limit: Duration,
        is_done: impl Fn(&LinkStatus) -> bool,
    ) -> bool {
        let poll = async {
            while self.refresh(false).await.is_err() || !is_done(&self.status) {
                sleep(POLL_INTERVAL).await;
            }
        };
        timeout(limit, Box::pin(poll)).await.is_ok()
    }

    /// Stores a definition. On success, the status reflects everything that preceded the change,
    /// including a cut-over that the change came too late for.
    pub(super) async fn change(&mut self, new: &LinkDefinition) -> Result<()> {
        let old = self.status.link.clone();
        let expected = (!old.is_deleted).then_some(&old.definition);
        self.api.put(&old.name, new, expected).await?;
        let is_visible = |it: &LinkStatus| !it.link.is_deleted && it.link.definition == *new;
        if self.until(VISIBLE_TIMEOUT, is_visible).await {
            return Ok(());
        }
        Err(Error::Failed(format!(
            "the change was accepted, but was overwritten or is not visible yet: check `barnabas \
             link describe {}`",
            old.name
        )))
    }

    pub(super) async fn request(&mut self, state: DesiredState) -> Result<()> {
        let link = &self.status.link;
        // A deleted link's resource is gone.
        let owner = link.definition.owner.clone().filter(|_| !link.is_deleted);
        let new = LinkDefinition { state, owner, ..link.definition.clone() };
        Box::pin(self.change(&new)).await
    }
}

/// Only a coordinator that has observed the source knows its groups, and a cut-over may have none.
fn keep_group_warnings(old: &LinkStatus, new: &mut LinkStatus) {
    if new.is_observed && new.link.phase == LinkPhase::Mirroring {
        return;
    }
    for reason in [
        LinkWarning::GROUP_NOT_SELECTED,
        LinkWarning::POSITION_TRIMMED,
        LinkWarning::GROUPS_HIDDEN,
        LinkWarning::SHARE_GROUP_LAG,
    ] {
        if new.warnings.iter().all(|it| it.reason != reason) {
            new.warnings.extend(old.warnings.iter().filter(|it| it.reason == reason).cloned());
        }
    }
}

/// Explains why the link's state rules out a command.
pub(super) fn wrong_state(link: &Link) -> Error {
    let advice = match link.state() {
        LinkState::Deleted if link.phase == LinkPhase::Mirroring => {
            "use `barnabas link create` to continue copying, or `barnabas link failover` to make \
             its topics writable"
        }
        LinkState::Paused => "run `barnabas link resume` first",
        LinkState::Promoting if link.is_copying() => "run `barnabas link promote --cancel` first",
        LinkState::Mirroring => "another client or the operator has changed it",
        LinkState::Promoted | LinkState::FailedOver => "its topics are writable, which is final",
        _ => "its cut-over has begun and continues on the brokers: see `barnabas link describe`",
    };
    Error::Failed(format!("link {} is {}: {advice}", link.name, link.state()))
}
