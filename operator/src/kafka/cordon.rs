//! Keeping new replicas away from brokers (KIP-1066).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreateTopicsRequest;

use super::admin::{change_ms, creatable};
use super::config::api_versions_request;
use super::{Admin, ConfigChange, Configs, Error, NewTopic, Refusal};

/// Names the log directories of a broker that get no new replicas.
const CORDONED: &str = "cordoned.log.dirs";
/// All of them.
const ALL: &str = "*";
/// The feature whose level says what the metadata can hold.
const METADATA_VERSION: &str = "metadata.version";
/// Its first level, 4.3-IV0, that can hold who is cordoned. Before, the config has no effect.
const CORDONS_FROM: i16 = 30;
/// A topic that is asked for and never made.
const PROBE: &str = "barnabas-operator.probe";

impl Admin {
    /// Keeps new replicas away from brokers, or lets them have some again. Takes effect with the
    /// next heartbeat of each.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub(crate) async fn cordon(
        &self,
        brokers: &[i32],
        cordoned: bool,
    ) -> Result<Result<(), Refusal>, Error> {
        let value = cordoned.then(|| ALL.to_owned());
        let change = ConfigChange::from([(CORDONED.to_owned(), value)]);
        self.set_on_brokers(brokers.iter().map(i32::to_string), &change).await
    }

    /// Whether the controllers place new replicas on no more than so many brokers, as far as they
    /// can be kept from it. The broker that was asked then knows of all replicas placed before.
    ///
    /// Only the broker itself reports that it is cordoned, and it learns that before the
    /// controllers do. So this asks them to validate a topic with one replica more.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub(crate) async fn places_on_at_most(&self, brokers: usize) -> Result<bool, Error> {
        let features = self.send(api_versions_request()).await?.finalized_features;
        let version = features.iter().find(|feature| feature.name == METADATA_VERSION);
        if version.is_none_or(|version| version.max_version_level < CORDONS_FROM) {
            return Ok(true);
        }
        let topic = NewTopic {
            name: PROBE.to_owned(),
            partitions: 1,
            replicas: i16::try_from(brokers + 1).unwrap_or(i16::MAX),
            configs: Configs::new(),
            assignment: Vec::new(),
        };
        let request = CreateTopicsRequest {
            topics: vec![creatable(&topic)],
            timeout_ms: change_ms(),
            validate_only: true,
        };
        let answers = self.send(request).await?.topics;
        Ok(answers.iter().any(|topic| topic.error_code == ErrorCode::INVALID_REPLICATION_FACTOR))
    }
}
