//! The brokers' cluster links.

use std::collections::BTreeMap;

use barnabas_client::cluster::ClientError;
use barnabas_metadata::link::{Link, LinkDefinition, LinkStatus, LinkedTopic};

use super::{Admin, ApiError, Error};

impl Admin {
    /// Includes deleted links that still have read-only topics.
    pub(crate) async fn links(&self) -> Result<Vec<Link>, Error> {
        Ok(Box::pin(self.client.links()).await?)
    }

    /// Returns `None` if the link does not exist.
    pub(crate) async fn link_status(&self, name: &str) -> Result<Option<LinkStatus>, Error> {
        match Box::pin(self.client.link_status(name, false)).await {
            Err(error) if error.is_not_found() => Ok(None),
            result => Ok(Some(result?)),
        }
    }

    /// Replaces the definition `expected`, or creates the link.
    pub(crate) async fn put_link(
        &self,
        name: &str,
        definition: &LinkDefinition,
        expected: Option<&LinkDefinition>,
    ) -> Result<Result<(), ApiError>, Error> {
        match Box::pin(self.client.put_link(name, definition, expected)).await {
            Err(ClientError::Rejected(it)) if !it.code.is_retriable() => {
                Ok(Err(ApiError { code: it.code, message: it.message }))
            }
            result => result.map(Ok).map_err(Error::from),
        }
    }

    /// Also succeeds if the link does not exist.
    pub(crate) async fn delete_link(&self, name: &str) -> Result<(), Error> {
        match Box::pin(self.client.delete_link(name)).await {
            Err(error) if !error.is_not_found() => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Returns those of the named topics that a link copies, or has copied.
    pub(crate) async fn linked_topics(
        &self,
        names: &[String],
    ) -> Result<BTreeMap<String, LinkedTopic>, Error> {
        Ok(Box::pin(self.client.linked_topics(names)).await?)
    }
}
