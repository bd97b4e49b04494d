//! Copies and seals the partitions of one link that this broker leads.
//!
//! The router finds the source's leaders and runs a lane per connection. Maintenance needs no
//! source, so an unreachable one never delays a failover.

mod connection;
mod lane;
mod maintenance;
mod plan;
mod report;
mod router;
mod state;
mod task;

pub(crate) use state::CopierState;

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::link::Link;
use tokio::sync::watch;

use crate::context::LinkContext;
use plan::Plan;
use task::Task;

/// The tasks of one link. Dropping the copier stops them.
pub(crate) struct Copier {
    pub(crate) state: Arc<CopierState>,
    /// The router, and the link as it was when the router started.
    router: Option<(Arc<Link>, Task)>,
    _maintenance: Task,
}

impl Copier {
    pub(crate) fn start(
        context: Arc<LinkContext>,
        link: String,
        running: watch::Receiver<()>,
    ) -> Self {
        let state = Arc::new(CopierState::new(context, link, running));
        let maintenance = Task::spawn(maintenance::run(Arc::clone(&state)));
        Self { state, router: None, _maintenance: maintenance }
    }

    pub(crate) fn update(&mut self, image: &Image, link: &Arc<Link>) {
        let plan = Plan::new(image, link, self.state.context.node_id, &self.state.plan());
        let has_work = plan.fetched().next().is_some();
        self.state.set_plan(plan);
        self.router.take_if(|(started, _)| !has_work || !has_same_source(started, link));
        if has_work && self.router.is_none() {
            let task = Task::spawn(router::run(Arc::clone(&self.state), Arc::clone(link)));
            self.router = Some((Arc::clone(link), task));
        }
    }
}

fn has_same_source(a: &Link, b: &Link) -> bool {
    a.source_cluster_id == b.source_cluster_id
        && a.definition.bootstrap == b.definition.bootstrap
        && a.definition.credentials == b.definition.credentials
}
