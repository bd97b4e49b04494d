//! Reads what the groups of one source broker have to do with a link.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError, Metadata};
use barnabas_link_core::coordinator::{GroupProtocol, Relation, SourceGroup};
use barnabas_metadata::link::{DesiredState, LinkDefinition};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestTopics;

use super::commits::{self, Commits, GROUPS_PER_REQUEST};
use super::subscriptions;

/// The product of groups and partitions that one inspection searches for pending offsets.
const PENDING_LOOKUPS_MAX: usize = 200_000;

#[derive(Clone, Copy)]
pub(super) struct Inspector<'a> {
    pub client: &'a Client,
    /// Has all topics.
    pub metadata: &'a Metadata,
    pub definition: &'a LinkDefinition,
}

impl Inspector<'_> {
    /// Reads the committed offsets. For the listed groups that have none in the link's topics, also
    /// reads the subscriptions and the pending offsets.
    pub(super) async fn inspect(
        self,
        broker: &PeerAddress,
        groups: BTreeMap<String, SourceGroup>,
    ) -> Result<BTreeMap<String, Commits>, ClientError> {
        let Self { client, definition, .. } = self;
        let mut found = Box::pin(commits::read(client, broker, definition, groups)).await?;
        Box::pin(self.add_subscriptions(broker, &mut found)).await;
        Box::pin(self.add_pending(broker, &mut found)).await?;
        Ok(found)
    }

    async fn add_subscriptions(self, broker: &PeerAddress, found: &mut BTreeMap<String, Commits>) {
        let mut active: BTreeMap<GroupProtocol, Vec<String>> = BTreeMap::new();
        for (id, commits) in found.iter_mut().filter(|it| seems_unrelated(it.1)) {
            let group = &mut commits.0;
            if let Some(protocol) = group.protocol.filter(|_| !group.is_empty) {
                group.subscription = Relation::Unknown;
                active.entry(protocol).or_default().push(id.clone());
            }
        }
        for (protocol, ids) in active {
            for ids in ids.chunks(GROUPS_PER_REQUEST) {
                let read = subscriptions::read(self.client, broker, self.definition, protocol, ids);
                // The remaining groups stay unknown, so that a hung broker costs few timeouts.
                let Ok(relations) = read.await else { break };
                for (id, relation) in relations {
                    found.entry(id).and_modify(|(group, _)| group.subscription = relation);
                }
            }
        }
    }

    /// Each lookup names all partitions, so groups that commit elsewhere are only searched in a
    /// promotion, and last.
    async fn add_pending(
        self,
        broker: &PeerAddress,
        found: &mut BTreeMap<String, Commits>,
    ) -> Result<(), ClientError> {
        let Self { client, metadata, definition } = self;
        let is_promotion = definition.state == DesiredState::Promoted;
        let mut candidates = Vec::new();
        for (id, (group, _)) in found.iter().filter(|it| seems_unrelated(it.1)) {
            let may_commit = !group.is_share && group.protocol != Some(GroupProtocol::Workers);
            if may_commit && (is_promotion || !group.has_other_offsets) {
                candidates.push((group.has_other_offsets, id.clone()));
            }
        }
        candidates.sort_unstable();
        let mut topics = Vec::new();
        for (name, topic) in &metadata.topics {
            if !candidates.is_empty() && definition.selects_topic(name) {
                topics.push(OffsetFetchRequestTopics {
                    name: name.clone(),
                    partition_indexes: topic
                        .partitions
                        .iter()
                        .map(|it| it.partition_index)
                        .collect(),
                    ..OffsetFetchRequestTopics::default()
                });
            }
        }
        let partitions: usize = topics.iter().map(|it| it.partition_indexes.len()).sum();
        let Some(count) = PENDING_LOOKUPS_MAX.checked_div(partitions) else { return Ok(()) };
        // Nothing shows that these groups read other topics.
        for (_, id) in candidates.iter().skip(count).filter(|it| is_promotion && !it.0) {
            found.entry(id.clone()).and_modify(|(it, _)| it.subscription = Relation::Unknown);
        }
        let ids: Vec<String> = candidates.into_iter().take(count).map(|(_, id)| id).collect();
        commits::read_pending(client, broker, definition, &topics, &ids, found).await
    }
}

fn seems_unrelated((group, code): &Commits) -> bool {
    code.is_none() && group.protocol.is_some() && group.relation() == Relation::Unrelated
}
