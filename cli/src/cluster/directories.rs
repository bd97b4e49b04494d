//! What brokers say of their log directories.

use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_wire::api::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use futures::future::join_all;
use tokio::time::timeout;

use super::{Cluster, Metadata};

/// How long a broker may take. One that hangs must not keep the rest from whoever looks for it.
const ANSWER_MAX: Duration = Duration::from_secs(3);

impl Cluster {
    /// Asks all brokers. Each answer comes with the id of its broker. Some brokers are too old for
    /// the request, or answer only users who may describe the cluster.
    pub(crate) async fn directories(
        &self,
        metadata: &Metadata,
        request: &DescribeLogDirsRequest,
    ) -> Vec<(i32, DescribeLogDirsResponse)> {
        let brokers = metadata.brokers.values();
        let answers = brokers.map(|broker| self.directories_of(broker, request.clone()));
        join_all(answers).await.into_iter().flatten().collect()
    }

    async fn directories_of(
        &self,
        broker: &PeerAddress,
        request: DescribeLogDirsRequest,
    ) -> Option<(i32, DescribeLogDirsResponse)> {
        let answer = timeout(ANSWER_MAX, self.ask(broker, request)).await.ok()?.ok()?;
        Some((broker.id, answer))
    }
}
