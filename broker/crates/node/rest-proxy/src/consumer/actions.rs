//! Handles requests for an instance on the broker that holds it.

use barnabas_client::cluster::{EARLIEST, LATEST, Subscription};
use barnabas_http_api::{ApiError, ApiResponse, MemoryShare, Operation};
use serde_json::json;

use super::bodies::{self, Commit, PartitionOffset, Partitions, Seek, Subscribe, TopicPartition};
use super::instance::{Instance, InstanceId, not_found};
use super::instances::Instances;
use super::positions::{Offsets, Receipt};
use crate::context::Context;
use crate::error::{FORMAT_MISMATCH, ILLEGAL_STATE, Result};
use crate::format::{Embedded, V2};
use crate::metadata::check_readable;
use crate::route::Action;

/// The memory of a subscribed topic or assigned partition, besides its name.
const ENTRY_BYTES: usize = 64;

pub(super) async fn handle(
    ctx: Context<'_>,
    instances: &Instances,
    id: &InstanceId,
    action: Action,
) -> Result<ApiResponse> {
    let instance = &instances.find(id).ok_or_else(not_found)?;
    // The owner may still delete an instance after losing access to the group.
    if action != Action::Delete {
        ctx.authorize_group(&id.group)?;
    }
    instance.touch();
    if matches!(action, Action::Poll | Action::Delete | Action::Unsubscribe | Action::Assign) {
        instance.wait_for_write().await;
    }
    match action {
        Action::Poll => return poll(ctx, instance).await,
        Action::Commit => return commit(ctx, instance).await,
        Action::Committed => return committed(ctx, instance).await,
        Action::Assignment => return Ok(assignment(instance)),
        Action::Subscription => {
            let membership = instance.membership(ctx).await?;
            return Ok(ApiResponse::json(V2, &json!({"topics": membership.topics()})));
        }
        Action::ConfirmDelivery => confirm(ctx, instance)?,
        Action::RevertDelivery => instance.finish_write(&ctx.request.json::<Receipt>()?, false),
        Action::CompleteDelivery => instance.finish_write(&ctx.request.json::<Receipt>()?, true),
        Action::Delete => {
            instance.positions().acknowledge();
            instances.close(instance).await;
        }
        Action::Subscribe => {
            let subscription = bodies::required::<Subscribe>(ctx.request)?.subscription()?;
            subscribe(ctx, instance, subscription).await?;
        }
        Action::Unsubscribe => subscribe(ctx, instance, None).await?,
        Action::Assign => {
            let partitions = bodies::required::<Partitions>(ctx.request)?.into_vec();
            check_readable(ctx, &partitions).await?;
            let memory = retain(ctx, partitions.iter().map(|(topic, _)| topic))?;
            instance.membership(ctx).await?.assign(partitions, memory).await?;
        }
        Action::Seek => {
            let (offsets, timestamps) = bodies::required::<Seek>(ctx.request)?.targets()?;
            instance.membership(ctx).await?.seek(offsets, &timestamps).await?;
        }
        Action::SeekToBeginning => seek_all(ctx, instance, EARLIEST).await?,
        Action::SeekToEnd => seek_all(ctx, instance, LATEST).await?,
    }
    Ok(ApiResponse::no_content())
}

/// The body has the receipt on its first line, which `routing` removes.
async fn poll(ctx: Context<'_>, instance: &Instance) -> Result<ApiResponse> {
    let (format, accepted) = (instance.settings.read.format, Embedded::accepted(ctx.request));
    if !accepted.is_empty() && !accepted.contains(&format) {
        let message = format!("This instance needs 'Accept: {}'.", format.media_type());
        return Err(ApiError::new(FORMAT_MISMATCH, message));
    }
    let (page, receipt) = instance.poll(ctx).await?;
    let is_needed = receipt.records > 0 || !receipt.positions.is_empty();
    let receipt = if is_needed { json!(receipt).to_string() } else { String::new() };
    Ok(ApiResponse::ok(format.media_type(), format!("{receipt}\n{}", page.to_json())))
}

fn confirm(ctx: Context<'_>, instance: &Instance) -> Result<()> {
    let receipt: Receipt = ctx.request.json()?;
    let records = receipt.records as u64;
    if !instance.start_write(receipt) {
        return Err(ApiError::new(ILLEGAL_STATE, "The positions changed during the poll."));
    }
    ctx.services.metrics.consumed_records.inc_by(records);
    Ok(())
}

async fn subscribe(
    ctx: Context<'_>,
    instance: &Instance,
    subscription: Option<Subscription>,
) -> Result<()> {
    let memory = match &subscription {
        Some(Subscription::Topics(topics)) => {
            topics.iter().try_for_each(|topic| ctx.authorize_topic(Operation::Read, topic))?;
            retain(ctx, topics.iter())?
        }
        Some(Subscription::Pattern(pattern)) => retain(ctx, std::iter::once(pattern))?,
        None => MemoryShare::default(),
    };
    let mut membership = instance.membership(ctx).await?;
    if let Some(subscription) = subscription {
        return membership.subscribe(subscription, memory).await;
    }
    instance.positions().acknowledge();
    membership.unsubscribe().await;
    Ok(())
}

/// Reserves memory for names that an instance keeps, and that its heartbeats and polls copy.
fn retain<'a>(ctx: Context<'_>, names: impl Iterator<Item = &'a String>) -> Result<MemoryShare> {
    ctx.request.memory.retain(names.map(|name| 2 * (name.len() + ENTRY_BYTES)).sum())
}

fn assignment(instance: &Instance) -> ApiResponse {
    let assigned = instance.positions().assigned().into_iter();
    let partitions = assigned.map(|(topic, partition)| TopicPartition { topic, partition });
    ApiResponse::json(V2, &json!({"partitions": partitions.collect::<Vec<_>>()}))
}

async fn commit(ctx: Context<'_>, instance: &Instance) -> Result<ApiResponse> {
    match bodies::optional::<Commit>(ctx.request)?.unwrap_or_default().offsets()? {
        Some(offsets) => {
            let partitions: Vec<_> = offsets.keys().cloned().collect();
            check_readable(ctx, &partitions).await?;
            instance.membership(ctx).await?.commit(&offsets).await?;
        }
        None => {
            let is_settled = instance.wait_for_write().await;
            instance.membership(ctx).await?.commit_delivered().await?;
            if !is_settled {
                let message = "The last poll is still being sent and was not committed. Retry.";
                return Err(ApiError::unavailable(message));
            }
        }
    }
    // Confluent's proxy always responds with an empty list.
    Ok(ApiResponse::ok(V2, "[]"))
}

/// Many HTTP clients cannot send a body with GET, so it defaults to the assigned partitions.
async fn committed(ctx: Context<'_>, instance: &Instance) -> Result<ApiResponse> {
    let requested = bodies::optional(ctx.request)?.map(Partitions::into_vec);
    let partitions = requested.unwrap_or_else(|| instance.positions().assigned());
    partitions.iter().try_for_each(|(topic, _)| ctx.authorize_topic(Operation::Describe, topic))?;
    let committed = instance.membership(ctx).await?.committed(&partitions).await?;
    let offsets = committed.into_iter().map(|((topic, partition), it)| PartitionOffset {
        topic,
        partition,
        offset: it.offset,
        metadata: Some(it.metadata),
    });
    Ok(ApiResponse::json(V2, &json!({"offsets": offsets.collect::<Vec<_>>()})))
}

/// An empty list means all assigned partitions, as in the Java consumer.
async fn seek_all(ctx: Context<'_>, instance: &Instance, timestamp: i64) -> Result<()> {
    let mut partitions = bodies::required::<Partitions>(ctx.request)?.into_vec();
    let membership = instance.membership(ctx).await?;
    if partitions.is_empty() {
        partitions = instance.positions().assigned();
    }
    let timestamps = partitions.into_iter().map(|partition| (partition, timestamp)).collect();
    membership.seek(Offsets::new(), &timestamps).await
}
