//! Rejects batches for the rates of a tenant that throttling alone cannot enforce.

use barnabas_metadata::tenant::Limit;
use barnabas_partitions::Replica;
use barnabas_records::BatchHeader;
use barnabas_wire::api::produce::PartitionProduceResponse;

use super::validation::BatchValidation;
use super::{RETRY, not_appended};

/// The response to a batch that its producer has to send again.
pub(super) fn rejection(
    batch: &BatchValidation<'_>,
    replica: &Replica,
) -> Option<PartitionProduceResponse> {
    over_byte_rate(batch, replica).or_else(|| over_id_rate(batch, replica))
}

/// Muting slows down neither new connections nor any number of them.
fn over_byte_rate(
    batch: &BatchValidation<'_>,
    replica: &Replica,
) -> Option<PartitionProduceResponse> {
    if !batch.ctx.is_over_rate || !replica.inspect(barnabas_replication::Partition::is_leader) {
        return None;
    }
    let message = format!(
        "Tenant {} is far above its sharedProducerByteRate on this broker. Send less, or raise \
         the limit.",
        batch.ctx.principal.tenant()?
    );
    Some(not_appended(batch, replica, RETRY, &message))
}

/// Clients can invent producer ids, so throttling InitProducerId does not bound the producer state
/// of partitions (KIP-936).
fn over_id_rate(
    batch: &BatchValidation<'_>,
    replica: &Replica,
) -> Option<PartitionProduceResponse> {
    let (node, tenant) = (batch.ctx.node(), batch.ctx.principal.tenant()?);
    let limit = batch.ctx.tenant_limit(Limit::ProducerIdRate)?;
    let header = BatchHeader::parse(batch.records).ok()?;
    let (id, now_ms) = (header.producer_id, node.clock.monotonic_ms());
    // A follower must return its own error, which makes the client refresh its metadata.
    if !header.has_producer()
        || replica.log.producer(id).is_some()
        || !replica.inspect(barnabas_replication::Partition::is_leader)
        || (!replica.may_overtake(&header, now_ms)
            && node.security.tenants.admit_producer(tenant, id, now_ms))
    {
        return None;
    }
    let message = format!(
        "Tenant {tenant} has reached its producerIdRate of {limit} new producers per second on \
         this broker. Reuse producers, or raise the limit."
    );
    Some(not_appended(batch, replica, RETRY, &message))
}
