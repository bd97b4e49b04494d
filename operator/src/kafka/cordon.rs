//! Cordons brokers, which excludes them from new replica assignments (KIP-1066).

use barnabas_client::cluster::creatable_topic;
use barnabas_crds::cluster::METADATA_VERSION;
use barnabas_wire::ErrorCode;

use super::{Admin, ApiError, ConfigChange, Error};

/// The config that lists a broker's cordoned log directories.
const CORDONED: &str = "cordoned.log.dirs";
/// Matches all log directories.
const ALL: &str = "*";
/// The first `metadata.version` with cordons, 4.3-IV0. Earlier levels ignore the config.
const CORDONS_FROM: i16 = 30;
/// A topic name used only in validate-only requests.
const PROBE: &str = "barnabas-operator.probe";

impl Admin {
    /// Cordons or uncordons brokers. Takes effect with each broker's next heartbeat.
    pub(crate) async fn cordon(
        &self,
        brokers: &[i32],
        cordoned: bool,
    ) -> Result<Result<(), ApiError>, Error> {
        let value = cordoned.then(|| ALL.to_owned());
        let change = ConfigChange::from([(CORDONED.to_owned(), value)]);
        self.set_on_brokers(brokers.iter().map(i32::to_string), &change).await
    }

    /// Whether at most `brokers` brokers are eligible for new replicas. If so, the connected
    /// broker's metadata includes all earlier assignments. Always true if cordons are not
    /// supported.
    ///
    /// A broker reports its cordon before the controller has applied it. This method therefore
    /// checks the controller, by validating a topic with one more replica.
    pub(crate) async fn places_on_at_most(&self, brokers: usize) -> Result<bool, Error> {
        if self.finalized_level(METADATA_VERSION).await? < CORDONS_FROM {
            return Ok(true);
        }
        let topic = creatable_topic(PROBE, 1, i16::try_from(brokers + 1).unwrap_or(i16::MAX), []);
        let results = self.client.create_topics(vec![topic], true).await?;
        let mut rejections = results.into_iter().filter_map(|(_, result)| result.err());
        Ok(rejections.any(|it| it.code == ErrorCode::INVALID_REPLICATION_FACTOR))
    }
}
