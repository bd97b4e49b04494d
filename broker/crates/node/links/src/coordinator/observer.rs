//! Observes the source with read-only requests.

use std::collections::BTreeSet;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError, Metadata, metadata_request};
use barnabas_link_core::coordinator::{
    Observation, Query, SourceTopic, Survey, problem, source_config_keys,
};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::link::{Link, Problem, Reason};
use barnabas_wire::api::DescribeConfigsRequest;
use barnabas_wire::api::describe_configs::DescribeConfigsResource;

use super::ends;
use super::failure::{check, failure};
use super::groups::GroupFinder;
use super::inspection::Inspector;

const CONFIGS: &str = "topic configs";
const TOPICS_PER_REQUEST: usize = 500;
const MAX_PARTITIONS: usize = 200_000;

/// What the rounds of one link remember about the source.
#[derive(Debug, Default)]
pub(super) struct Observer {
    /// Brokers take turns, so that the stale metadata of one does not persist.
    contact: Option<PeerAddress>,
    turn: usize,
    pub groups: GroupFinder,
}

impl Observer {
    /// Makes the next round start at the bootstrap addresses.
    pub(super) fn rebootstrap(&mut self) {
        self.contact = None;
    }

    /// Reads group offsets first, and end offsets last.
    pub(super) async fn observe(
        &mut self,
        client: &Client,
        link: &Link,
        query: Query,
    ) -> Result<Observation, Problem> {
        let Query { topics: mut names, needs_discovery, needs_survey } = query;
        let mut source = Observation::default();
        if needs_discovery {
            let Some(all) = self.metadata(client, link, None, &mut source).await? else {
                return Ok(source);
            };
            names.extend(all.topics.keys().filter(|it| link.definition.selects_topic(it)).cloned());
            if needs_survey {
                let definition = &link.definition.clone().with_explicit_groups();
                let inspector = Inspector { client, metadata: &all, definition };
                source.survey = Some(Box::pin(self.groups.read(inspector)).await);
            }
        }
        let Some(metadata) = self.metadata(client, link, Some(&names), &mut source).await? else {
            return Ok(source);
        };
        add_topics(&metadata, names, &mut source)?;
        if let (Some(survey), Some(broker)) = (&mut source.survey, &self.contact) {
            let names: Vec<String> = source.topics.keys().cloned().collect();
            if let Err(error) = read_configs(client, broker, &names, survey).await {
                survey.problems.push(failure(CONFIGS, "", &error));
            }
        }
        ends::read(client, &metadata, &mut source).await;
        self.turn = (self.turn + 1) % metadata.brokers.len().max(1);
        self.contact = metadata.brokers.into_values().nth(self.turn);
        Ok(source)
    }

    /// Sets the cluster id in `source`. Returns `None` unless the link is pinned to that id.
    async fn metadata(
        &mut self,
        client: &Client,
        link: &Link,
        names: Option<&BTreeSet<String>>,
        source: &mut Observation,
    ) -> Result<Option<Metadata>, Problem> {
        let names: Option<Vec<String>> = names.map(|names| names.iter().cloned().collect());
        let mut brokers = Vec::from_iter(self.contact.take());
        brokers.extend_from_slice(client.bootstrap());
        let mut error = ClientError::NoBootstrap;
        for broker in brokers {
            // Kafka 2.8 has version 10, which adds topic ids.
            match client.send_in(&broker, 10, 13, metadata_request(names.as_deref())).await {
                Ok(mut response) if !response.brokers.is_empty() => {
                    source.cluster_id = response.cluster_id.take().unwrap_or_default();
                    if link.source_cluster_id.as_ref() != Some(&source.cluster_id) {
                        client.rebootstrap().await;
                        return Ok(None);
                    }
                    self.contact = Some(broker);
                    return Ok(Some(response.into()));
                }
                Ok(_) => error = ClientError::NoBrokers,
                Err(cause) => error = cause,
            }
        }
        Err(failure("metadata", "", &error))
    }
}

fn add_topics(
    metadata: &Metadata,
    names: BTreeSet<String>,
    source: &mut Observation,
) -> Result<(), Problem> {
    if metadata.topics.values().map(|it| it.partitions.len()).sum::<usize>() > MAX_PARTITIONS {
        let message = format!("The link selects over {MAX_PARTITIONS} partitions. Select fewer.");
        return Err(problem(Reason::TopicRejected, "", message));
    }
    for name in names {
        match metadata.topic(&name) {
            Ok(topic) => {
                let epoch = topic.partitions.iter().map(|it| it.leader_epoch).fold(0, i32::max);
                let ends = vec![None; topic.partitions.len()];
                source.topics.insert(name, SourceTopic { id: topic.topic_id, epoch, ends });
            }
            Err(error) if error.is_not_found() => {
                let message = format!(
                    "The source has no topic {name}. Remove it from the link and delete any copy, \
                     or fail over to keep the copy."
                );
                source.problems.push(problem(Reason::SourceTopicMissing, &name, message));
            }
            Err(error) => source.problems.push(failure("metadata", &name, &error)),
        }
    }
    Ok(())
}

async fn read_configs(
    client: &Client,
    broker: &PeerAddress,
    topics: &[String],
    survey: &mut Survey,
) -> Result<(), ClientError> {
    for names in topics.chunks(TOPICS_PER_REQUEST) {
        let mut request = DescribeConfigsRequest::default();
        request.resources.extend(names.iter().map(|name| DescribeConfigsResource {
            resource_type: ConfigResourceType::Topic.value(),
            resource_name: name.clone(),
            configuration_keys: Some(source_config_keys()),
        }));
        for result in client.send(broker, request).await?.results {
            if let Err(cause) = check(CONFIGS, &result.resource_name, result.error_code) {
                survey.problems.push(cause);
            } else {
                let configs =
                    result.configs.into_iter().filter_map(|it| Some((it.name, it.value?)));
                survey.configs.insert(result.resource_name, configs.collect());
            }
        }
    }
    Ok(())
}
