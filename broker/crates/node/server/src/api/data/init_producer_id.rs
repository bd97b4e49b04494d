//! InitProducerId: an id for an idempotent or transactional producer (KIP-98, KIP-360).

use barnabas_metadata::feature::TRANSACTION_VERSION;
use barnabas_metadata::tenant::TenantOption;
use barnabas_metadata::usage::{Meter, Occupancy};
use barnabas_transactions::{
    Coordinator, IDS_MAX, InitParams, NextProducer, Producer, TransactionError,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};

use crate::access::{Operation, Resource, ResourceType};
use crate::api::RequestContext;
use crate::api::transactions::error_for_version;
use crate::node::{ClusterState, Coordinators};

/// Clients support PRODUCER_FENCED from this version on.
const FENCED_SINCE: i16 = 4;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: InitProducerIdRequest,
) -> InitProducerIdResponse {
    let has_id = request.producer_id != -1;
    let has_epoch = request.producer_epoch != -1;
    let producer = match &request.transactional_id {
        Some(id) if !ctx.allows(Operation::Write, Resource::TransactionalId(id)) => {
            Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        }
        None if !may_be_idempotent(ctx) => Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
        _ if has_id != has_epoch => Err(ErrorCode::INVALID_REQUEST),
        Some(id) => transactional(cluster, coordinators, ctx, id, &request).await,
        None => cluster.next_producer_id().await.map(|id| Producer { id, epoch: 0 }),
    };
    match producer {
        Ok(producer) => InitProducerIdResponse {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            ..InitProducerIdResponse::default()
        },
        Err(error) => InitProducerIdResponse {
            error_code: error_for_version(error, ctx.version, FENCED_SINCE),
            producer_epoch: -1,
            ..InitProducerIdResponse::default()
        },
    }
}

async fn transactional(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    transactional_id: &str,
    request: &InitProducerIdRequest,
) -> Result<Producer, ErrorCode> {
    if transactional_id.is_empty() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    // Two-phase commit (KIP-939) is incomplete in Apache Kafka 4.3. The request version that
    // enables it is not served to clients.
    if request.enable_2pc {
        return Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    }
    if request.keep_prepared_txn {
        return Err(ErrorCode::UNSUPPORTED_VERSION);
    }
    let image = cluster.image.load_full();
    let shard = coordinators.transactions.shard_of(&image, transactional_id)?;
    let record_version = i16::from(image.features.level(TRANSACTION_VERSION) > 0);
    let usage = &ctx.node().replicas.partitions.usage;
    let admits = |core: &Coordinator| {
        let occupancy = Occupancy::reserving_within(core.id_count(), IDS_MAX);
        let count = |prefix: &str| core.count_prefixed(prefix);
        usage.admits(&image.tenants, Meter::TransactionalIds, transactional_id, occupancy, &count)
    };
    // Java clients do not retry a policy violation, although early expiry may soon make room.
    let expires = image
        .tenants
        .of_group(transactional_id)
        .any(|it| it.has(TenantOption::ExpireTransactionalIds));
    let at_limit =
        if expires { ErrorCode::COORDINATOR_LOAD_IN_PROGRESS } else { ErrorCode::POLICY_VIOLATION };
    let mut fresh_id = None;
    loop {
        let init = InitParams { request, fresh_id, record_version };
        let initialized = shard
            .write(|core, now_ms, records| {
                (core.contains(transactional_id) || admits(core))
                    .then(|| core.init_producer_id(init, now_ms, records))
            })
            .await?
            .ok_or(at_limit)?;
        match initialized.map_err(TransactionError::code)? {
            NextProducer::Producer(producer) => return Ok(producer),
            NextProducer::NeedsId => fresh_id = Some(cluster.next_producer_id().await?),
        }
    }
}

/// `Write` on any topic permits idempotence (KIP-679). Produce authorizes each topic.
fn may_be_idempotent(ctx: &RequestContext) -> bool {
    ctx.security().authorizer.allows_any(ctx.requester(), Operation::Write, ResourceType::Topic)
        || ctx.allows(Operation::IdempotentWrite, Resource::Cluster)
}
