//! Acknowledgements in ShareFetch and ShareAcknowledge requests.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_shares::{AckError, AckType, Acknowledgement, TopicPartition};
use barnabas_wire::ErrorCode;
use futures::future::join_all;

use super::member::{self, Member};
use crate::api::RequestContext;
use crate::api::chunks::chunks;
use crate::node::{ClusterState, Coordinators, Monitoring};

/// Acknowledgements by partition, in offset order.
pub(super) type Acknowledged = BTreeMap<TopicPartition, Result<Vec<Acknowledgement>, AckError>>;

/// Applies acknowledgements and returns each partition's result once it is durable.
pub(super) async fn apply(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    member: Member<'_>,
    acknowledged: Acknowledged,
) -> BTreeMap<TopicPartition, ErrorCode> {
    let image = cluster.image.load_full();
    let name: Arc<str> = Arc::from(member.member_id);
    let mut responses = BTreeMap::new();
    for chunk in chunks(acknowledged.into_iter().collect()) {
        let chunk = chunk.into_iter().map(|(partition, acks)| {
            let acks =
                member::check(ctx, &image, &partition).and_then(|()| acks.map_err(AckError::code));
            let name = Arc::clone(&name);
            async move {
                let result = match acks {
                    Ok(acks) if acks.is_empty() => Ok(()),
                    Ok(acks) => {
                        let shares = &coordinators.share_partitions;
                        let result =
                            shares.acknowledge(member.group_id, &name, partition, &acks).await;
                        if result.is_ok() {
                            acks.iter().for_each(|acks| count(monitoring, acks));
                        }
                        result
                    }
                    Err(error) => Err(error),
                };
                (partition, result.err().unwrap_or(ErrorCode::NONE))
            }
        });
        responses.extend(join_all(chunk).await);
    }
    responses
}

fn count(monitoring: &Monitoring, acks: &Acknowledgement) {
    let kind = match acks.kind {
        // There was no record.
        AckType::Gap => return,
        AckType::Accept => "Accept",
        AckType::Release => "Release",
        AckType::Reject => "Reject",
        AckType::Renew => "Renew",
    };
    monitoring.metrics.shares.acknowledged(kind, acks.last.abs_diff(acks.first) + 1);
}
