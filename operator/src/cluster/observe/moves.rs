//! Loads the state of replica moves, and refreshes their plan off the runtime's thread.

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use jiff::SignedDuration;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::cluster::plan::moves::targets::{PlanJob, outdated};
use crate::cluster::plan::moves::track;
use crate::cluster::plan::moves::view::MoveView;
use crate::cluster::state::ClusterState;
use crate::cluster::state::moves::Targets;
use crate::cluster::target::Target;
use crate::cluster::{Context, key_of};

const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the status reports a failed step.
const FAILURE_AGE_MAX: SignedDuration = SignedDuration::from_secs(10);

/// Fills in [`ClusterState::moves`]. A failure blocks only the moves.
pub(crate) async fn load(
    context: &Context,
    cluster: &KafkaCluster,
    target: &Target,
    state: &mut ClusterState,
) {
    let Some(live) = state.live.as_ref().filter(|it| it.quorum.leader.is_some()) else { return };
    let (key, now) = (key_of(cluster), state.observed.at);
    let mut moves = match context.moves.load(&context.client, cluster).await {
        Ok(moves) => moves,
        Err(error) => {
            state.moves.failure = Some((now, error.to_string()));
            return;
        }
    };
    // A move that completes now counts as ongoing until the partitions show its result.
    moves.ongoing = live.reassignments.clone();
    if !moves.journal.moves.is_empty() {
        // The broker's metadata may not show a new move yet, so ask the controller.
        let admin = context.admins.get(&key);
        let Ok(Ok(listed)) = timeout(QUERY_TIMEOUT, admin.reassignments(None)).await else {
            return;
        };
        for (topic, targets) in listed {
            moves.ongoing.entry(topic).or_default().extend(targets);
        }
    }
    moves.is_observed = true;
    moves.requirements = context.admins.connections().requirements().get(&key);
    moves.failure.take_if(|(at, _)| now.duration_since(*at) > FAILURE_AGE_MAX);
    state.moves = moves;
    if let Some(targets) = replan(context, target, state).await {
        state.moves.targets = targets.ok().map(Arc::new);
    }
    track(target, state);
    context.moves.insert(cluster, state.moves.clone());
}

/// Runs the planner if the last plan is outdated.
async fn replan(
    context: &Context,
    target: &Target,
    state: &ClusterState,
) -> Option<Result<Targets, tokio::task::JoinError>> {
    let basis = outdated(&MoveView::new(target, state)?)?;
    let _permit = context.moves.planner.lock().await;
    let job = PlanJob::new(&MoveView::new(target, state)?, basis);
    let planned = spawn_blocking(|| job.run()).await;
    Some(planned.inspect_err(|error| tracing::error!(%error, "failed to plan replica moves")))
}
