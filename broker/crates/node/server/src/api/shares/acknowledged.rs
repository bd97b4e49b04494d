//! What a request says of the records that its member has.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_shares::{AckError, AckType, Acknowledgement, TopicPartition};
use barnabas_wire::ErrorCode;
use futures::future::join_all;

use super::member::{self, Member};
use crate::api::RequestContext;
use crate::api::portions::portions;
use crate::node::{ClusterState, Coordinators, Monitoring};

/// By partition, and in the order of their offsets.
pub(super) type Acknowledged = BTreeMap<TopicPartition, Result<Vec<Acknowledgement>, AckError>>;

/// Takes what the member says; returns what came of it, once that lasts.
pub(super) async fn take(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    member: Member<'_>,
    acknowledged: Acknowledged,
) -> BTreeMap<TopicPartition, ErrorCode> {
    let image = cluster.image.load_full();
    let name: Arc<str> = Arc::from(member.member_id);
    let mut answers = BTreeMap::new();
    for some in portions(acknowledged.into_iter().collect()) {
        let some = some.into_iter().map(|(partition, said)| {
            let said =
                member::check(ctx, &image, &partition).and_then(|()| said.map_err(AckError::code));
            let name = Arc::clone(&name);
            async move {
                let taken = match said {
                    Ok(said) if said.is_empty() => Ok(()),
                    Ok(said) => {
                        let shares = &coordinators.share_partitions;
                        let taken =
                            shares.acknowledge(member.group_id, &name, partition, &said).await;
                        if taken.is_ok() {
                            said.iter().for_each(|said| count(monitoring, said));
                        }
                        taken
                    }
                    Err(error) => Err(error),
                };
                (partition, taken.err().unwrap_or(ErrorCode::NONE))
            }
        });
        answers.extend(join_all(some).await);
    }
    answers
}

fn count(monitoring: &Monitoring, said: &Acknowledgement) {
    let kind = match said.kind {
        // There was no record.
        AckType::Gap => return,
        AckType::Accept => "Accept",
        AckType::Release => "Release",
        AckType::Reject => "Reject",
        AckType::Renew => "Renew",
    };
    monitoring.metrics.shares.acknowledged(kind, said.last.abs_diff(said.first) + 1);
}
