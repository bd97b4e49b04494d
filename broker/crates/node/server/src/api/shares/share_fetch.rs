//! ShareFetch: a member gets records, and says what became of those that it had (KIP-932, KIP-1206,
//! KIP-1222).

mod answer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_coordinators::{Fetched, ShareFetch};
use barnabas_shares::{
    AcquireMode, SessionError, SessionRequest, TopicPartition, acknowledgements,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::share_fetch::{ShareFetchRequest, ShareFetchResponse};

use super::acknowledged::{self, Acknowledged};
use super::member::{self, Member, Refusal};
use crate::access::Usage;
use crate::api::{Reply, RequestContext};
use crate::node::{ClusterState, Coordinators, Node};

/// The epoch with which a session ends.
const LAST: i32 = -1;

/// What became of the partitions of a fetch.
type Results = BTreeMap<TopicPartition, Result<Fetched, ErrorCode>>;

/// Serves the API.
pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: ShareFetchRequest,
) -> Reply<ShareFetchResponse> {
    serve(node, ctx, &request).await.unwrap_or_else(|(error_code, error_message)| {
        let refused =
            ShareFetchResponse { error_code, error_message, ..ShareFetchResponse::default() };
        Reply::new(refused, Vec::new())
    })
}

async fn serve(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: &ShareFetchRequest,
) -> Result<Reply<ShareFetchResponse>, Refusal> {
    let ShareFetchRequest { group_id, member_id, share_session_epoch: epoch, .. } = request;
    let member = Member::new(&node.cluster, ctx, group_id.as_deref(), member_id.as_deref())?;
    check_renewal(request)?;
    let mode = AcquireMode::from_id(request.share_acquire_mode);
    let unknown = || (ErrorCode::INVALID_REQUEST, Some("Unknown ShareAcquireMode.".to_owned()));
    let mode = mode.ok_or_else(unknown)?;
    let said = said(request);
    let partitions = session(&node.coordinators, ctx, member, request, !said.is_empty()).await?;
    let shares = &node.coordinators.share_partitions;
    let (taken, fetched) = tokio::join!(
        acknowledged::take(&node.cluster, &node.coordinators, &node.monitoring, ctx, member, said),
        fetch(&node.cluster, &node.coordinators, ctx, member, request, mode, partitions),
    );
    if *epoch == LAST {
        shares.end_session(member.group_id, member.member_id);
    }
    let records = fetched.values().flatten().map(|fetched| fetched.records.len());
    let usage = Usage { fetched_bytes: records.sum(), ..ctx.take_usage() };
    // The member has the records already: it gets them, and is held back afterwards.
    let throttle = ctx.charge(usage);
    let lock_ms = shares.rules(member.group_id).limits.lock_ms;
    let message = answer::build(&node.cluster, &node.replicas, ctx, lock_ms, fetched, &taken);
    Ok(Reply { throttle: Some(throttle), ..Reply::new(message, Vec::new()) })
}

/// Whoever renews locks wants its answer at once, and no records.
fn check_renewal(request: &ShareFetchRequest) -> Result<(), Refusal> {
    let ShareFetchRequest { max_bytes, min_bytes, max_records, max_wait_ms, .. } = request;
    let asks = [max_bytes, min_bytes, max_records, max_wait_ms].into_iter().any(|it| *it != 0);
    if request.is_renew_ack && asks {
        let message = "MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 with IsRenewAck.";
        return Err((ErrorCode::INVALID_REQUEST, Some(message.to_owned())));
    }
    Ok(())
}

/// The partitions of the member's session.
async fn session(
    coordinators: &Coordinators,
    ctx: &RequestContext,
    member: Member<'_>,
    request: &ShareFetchRequest,
    acknowledges: bool,
) -> Result<Vec<TopicPartition>, Refusal> {
    let added = request.topics.iter().flat_map(|topic| {
        let topic_id = topic.topic_id;
        let partitions = topic.partitions.iter();
        partitions.map(move |it| TopicPartition { topic_id, partition: it.partition_index })
    });
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        let topic_id = topic.topic_id;
        topic.partitions.iter().map(move |number| TopicPartition { topic_id, partition: *number })
    });
    let planned = coordinators.share_partitions.session_fetch(SessionRequest {
        group_id: member.group_id,
        member_id: member.member_id,
        epoch: request.share_session_epoch,
        added: added.collect(),
        forgotten: forgotten.collect(),
        acknowledges,
        connection: member::connection(ctx),
    });
    if planned == Err(SessionError::Full) {
        // The member tries again at once.
        let pause_ms = request.max_wait_ms.max(0).unsigned_abs();
        tokio::time::sleep(Duration::from_millis(pause_ms.into())).await;
    }
    planned.map_err(|error| (error.code(), Some(error.to_string())))
}

/// What the request acknowledges, partitions with nothing left out.
fn said(request: &ShareFetchRequest) -> Acknowledged {
    let partitions = request
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |it| (topic.topic_id, it)));
    let said = partitions.filter(|(_, said)| !said.acknowledgement_batches.is_empty());
    let read = said.map(|(topic_id, said)| {
        let batches = said.acknowledgement_batches.iter();
        let batches =
            batches.map(|it| (it.first_offset, it.last_offset, it.acknowledge_types.as_slice()));
        let partition = TopicPartition { topic_id, partition: said.partition_index };
        (partition, acknowledgements(batches, request.is_renew_ack))
    });
    read.collect()
}

async fn fetch(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    member: Member<'_>,
    request: &ShareFetchRequest,
    mode: AcquireMode,
    partitions: Vec<TopicPartition>,
) -> Results {
    if request.is_renew_ack {
        return Results::new();
    }
    let image = cluster.image.load_full();
    let (mut results, mut open) = (Results::new(), Vec::new());
    for partition in partitions {
        match member::check(ctx, &image, &partition) {
            Ok(()) => open.push(partition),
            Err(error) => {
                results.insert(partition, Err(error));
            }
        }
    }
    if open.is_empty() {
        return results;
    }
    let most =
        cluster.bounds.fetch_max_bytes.min(ctx.security().quotas.fetch_bytes_max(ctx.requester()));
    let max_bytes = usize::try_from(request.max_bytes).unwrap_or(0).min(most);
    let min_bytes = usize::try_from(request.min_bytes).unwrap_or(0).min(max_bytes);
    let asked = ShareFetch {
        group_id: member.group_id,
        member: Arc::from(member.member_id),
        mode,
        records: i64::from(request.max_records),
        batch_size: i64::from(request.batch_size),
        min_bytes: min_bytes as u64,
        max_bytes,
        deadline_ms: ctx.received_ms + i64::from(request.max_wait_ms.max(0)),
    };
    let fetched = coordinators.share_partitions.fetch(&asked, &open).await;
    results.extend(open.into_iter().zip(fetched));
    results
}
