//! What is wrong with a StreamsGroupHeartbeat, whatever the group is
//! (`GroupCoordinatorService.throwIfStreamsGroupHeartbeatRequestIsInvalid`).

use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, TaskIds, Topology,
};

use crate::error::GroupError;

/// The epochs with which a member joins and leaves.
pub(super) const JOINS: i32 = 0;
pub(crate) const LEAVES: i32 = -1;

/// Checks what does not depend on the group.
pub(crate) fn check_request(request: &StreamsGroupHeartbeatRequest) -> Result<(), GroupError> {
    check_support(request)?;
    let refuse = |reason| Err(GroupError::InvalidStreamsHeartbeat(reason));
    if request.group_id.is_empty() || request.member_id.is_empty() {
        return refuse("the group id and the member id cannot be empty");
    }
    if request.rack_id.as_ref().is_some_and(String::is_empty) {
        return refuse("the rack id cannot be empty");
    }
    if request.member_epoch < LEAVES {
        return refuse("the member epoch cannot be less than -1");
    }
    let tasks = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let present = tasks.iter().filter(|tasks| tasks.is_some()).count();
    if present != 0 && present != tasks.len() {
        return refuse("active, standby and warm-up tasks have to be sent together");
    }
    if request.member_epoch != JOINS {
        return match request.topology {
            Some(_) => refuse("only a member that joins sends its topology"),
            None => Ok(()),
        };
    }
    if request.rebalance_timeout_ms == -1 {
        return refuse("a member that joins has to send its rebalance timeout");
    }
    if !tasks.into_iter().all(|tasks| tasks.as_ref().is_some_and(Vec::is_empty)) {
        return refuse("a member that joins has to send empty lists of tasks");
    }
    match &request.topology {
        Some(topology) => check_topology(topology),
        None => refuse("a member that joins has to send its topology"),
    }
}

/// Refuses what Apache Kafka 4.3 does not support either.
fn check_support(request: &StreamsGroupHeartbeatRequest) -> Result<(), GroupError> {
    let refuse = |reason| Err(GroupError::InvalidStreamsHeartbeat(reason));
    if request.instance_id.is_some() {
        return refuse("static members are not supported: leave group.instance.id out");
    }
    if request.task_offsets.is_some() || request.task_end_offsets.is_some() {
        return refuse("offsets of tasks are not supported");
    }
    let has_some = |tasks: &Vec<TaskIds>| !tasks.is_empty();
    if request.warmup_tasks.as_ref().is_some_and(has_some) {
        return refuse("warm-up tasks are not supported");
    }
    let mut subtopologies = request.topology.iter().flat_map(|topology| &topology.subtopologies);
    if subtopologies.any(|it| !it.source_topic_regex.is_empty()) {
        return refuse("regular expressions for source topics are not supported: name the topics");
    }
    Ok(())
}

fn check_topology(topology: &Topology) -> Result<(), GroupError> {
    let refuse = |reason| Err(GroupError::InvalidTopology(reason));
    if topology.epoch < 0 {
        return refuse("the epoch of the topology cannot be negative");
    }
    let mut ids: Vec<&str> =
        topology.subtopologies.iter().map(|it| it.subtopology_id.as_str()).collect();
    ids.sort_unstable();
    if ids.windows(2).any(|pair| pair[0] == pair[1]) {
        return refuse("two subtopologies have the same id");
    }
    let mut repartitions =
        topology.subtopologies.iter().flat_map(|it| &it.repartition_source_topics);
    if repartitions.any(|topic| topic.partitions < 0) {
        return refuse("a repartition topic cannot have less than 0 partitions");
    }
    let mut changelogs = topology.subtopologies.iter().flat_map(|it| &it.state_changelog_topics);
    if changelogs.any(|topic| topic.partitions != 0) {
        return refuse("a changelog topic has as many partitions as there are tasks: send 0");
    }
    Ok(())
}
