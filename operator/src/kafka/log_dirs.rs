//! Replica sizes and volume capacity of one broker.

use barnabas_client::cluster::LeaderSizes;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResult};

use super::admin::CONNECTED_BROKER;
use super::{Admin, Error};

impl Admin {
    /// Describes the log directory of the connected broker. A pod has only one.
    pub(crate) async fn log_dir(&self) -> Result<DescribeLogDirsResult, Error> {
        let response = self.send_direct(DescribeLogDirsRequest { topics: None }).await?;
        response.error_code.ok().map_err(Error::Rejected)?;
        let online = response.results.into_iter().find(|dir| dir.error_code.is_none());
        online.ok_or(Error::Rejected(ErrorCode::KAFKA_STORAGE_ERROR))
    }

    /// The sizes of the partitions that the connected broker leads, including the bucket.
    pub(crate) async fn leader_sizes(&self) -> Result<LeaderSizes, Error> {
        // Apache Kafka would log the request as an error.
        if Box::pin(self.client.extensions_level()).await?.is_none() {
            return Ok(LeaderSizes::new());
        }
        Ok(Box::pin(self.client.leader_sizes(&CONNECTED_BROKER, None)).await?)
    }
}
