//! The coordinators of the links that are assigned to this broker.

mod board;
mod commits;
mod driver;
mod ends;
mod failure;
mod groups;
mod inspection;
mod observer;
mod subscriptions;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use barnabas_metadata::Image;
use barnabas_metadata::link::{LinkStatus, coordinator_of};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use self::board::Board;
use crate::context::LinkContext;

/// Starts a coordinator for each assigned link, and serves the statuses.
#[derive(Debug, Default)]
pub(crate) struct Coordinators {
    board: Board,
    node_id: OnceLock<i32>,
}

impl Coordinators {
    /// Runs until it is dropped.
    pub(crate) async fn run(&self, context: &Arc<LinkContext>) {
        self.node_id.get_or_init(|| context.node_id);
        let mut names: BTreeSet<String> = BTreeSet::new();
        let mut drivers = FuturesUnordered::new();
        loop {
            let changed = self.board.image_changed.notified();
            for name in assigned_links(context) {
                if names.insert(name.clone()) {
                    drivers.push(driver::run(context, &self.board, name).boxed());
                }
            }
            tokio::select! {
                biased;
                Some(name) = drivers.next() => {
                    names.remove(&name);
                }
                () = changed => {}
            }
        }
    }

    /// Signals a new metadata image.
    pub(crate) fn wake(&self) {
        self.board.image_changed.notify_waiters();
    }

    /// The status of a link, if this broker is its coordinator.
    pub(crate) fn status(
        &self,
        image: &Image,
        link: &str,
        with_topics: bool,
    ) -> Option<LinkStatus> {
        let link = image.links.get(link)?;
        let is_here = coordinator_of(image, &link.name)? == *self.node_id.get()?;
        is_here.then(|| self.board.status(image, link, with_topics))
    }
}

fn assigned_links(context: &LinkContext) -> Vec<String> {
    let image = context.image.load_full();
    let assigned = image.links.iter().filter(|link| Board::assigned(context, &link.name).is_some());
    assigned.map(|link| link.name.clone()).collect()
}
