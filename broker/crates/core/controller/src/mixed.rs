//! Keeps Apache Kafka nodes and earlier releases apart from the features that they lack.

use barnabas_metadata::image::ResourceConfigs;
use barnabas_metadata::mixed::enabled_feature;
use barnabas_metadata::{NodeSoftware, Release};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;

use crate::{ApiError, Controller};

impl Controller {
    /// Fails with `code` if Kafka nodes block `feature`.
    pub(crate) fn check_unmixed(
        &self,
        feature: &'static str,
        code: ErrorCode,
    ) -> Result<(), ApiError> {
        let nodes = self.state.blocking_kafka_nodes(&self.config.quorum.voters);
        nodes.check(feature).map_err(|error| ApiError::new(code, error.to_string()))
    }

    /// Rejects the config `name` until all brokers and `voters` have announced `release` or a later
    /// one. Voters are not checked if controllers do not register.
    pub(crate) fn check_upgraded(
        &self,
        name: &str,
        release: Release,
        voters: &[i32],
    ) -> Result<(), ApiError> {
        let cluster = &self.state.cluster;
        let brokers = cluster.brokers().map(|it| ("broker", it.id, it.release()));
        let registers = self.metadata_version().supports_controller_registration();
        let controllers = voters
            .iter()
            .copied()
            .filter(|id| registers && *id != self.config.node_id)
            .map(|id| ("controller", id, cluster.controller(id).and_then(|it| it.release())));
        let mut nodes = brokers.chain(controllers);
        let Some((role, id, _)) = nodes.find(|(_, _, it)| *it < Some(release)) else {
            return Ok(());
        };
        let message = format!(
            "{name} needs Barnabas {release} or later on every node: upgrade {role} {id}, or \
             remove it from the cluster"
        );
        Err(ApiError::new(ErrorCode::INVALID_CONFIG, message))
    }

    /// Checks the features that a change of a topic's overrides enables.
    pub(crate) fn check_topic_features(
        &self,
        before: &ResourceConfigs,
        after: &ResourceConfigs,
    ) -> Result<(), ApiError> {
        let Some(feature) = enabled_feature(before, after) else { return Ok(()) };
        self.check_unmixed(feature, ErrorCode::INVALID_CONFIG)
    }

    /// Rejects a Kafka broker that would lose records or skip validation. Controllers are not
    /// checked: a rejected one would still vote, and its old registration would hide it.
    pub(crate) fn check_kafka_broker(
        &self,
        request: &BrokerRegistrationRequest,
    ) -> Result<(), ApiError> {
        // A broker whose registration has kept the features off must be able to restart.
        if NodeSoftware::of(request.features.iter().map(|it| &it.name)) == NodeSoftware::Kafka
            && !self.state.blocking_kafka_nodes(&[]).brokers.contains(&request.broker_id)
            && let Some(conflict) = self.state.kafka_conflict(Some(self.layers()))
        {
            return Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, conflict.to_string()));
        }
        Ok(())
    }
}
