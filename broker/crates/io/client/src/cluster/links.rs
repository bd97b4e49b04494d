//! Administration of cluster links.

use std::collections::BTreeMap;

use barnabas_metadata::EXTENSIONS_LEVEL;
use barnabas_metadata::link::{
    Link, LinkDefinition, LinkRequest, LinkStatus, LinkedTopic, validate_name,
};
use barnabas_wire::ErrorCode;

use super::Client;
use super::error::{Rejection, Result};
use super::link_wire::{LinkCall, change_request, parse_reply};
use super::tenants::{check_extension, no_result};

impl Client {
    /// All links, including deleted ones that still have read-only topics.
    pub async fn links(&self) -> Result<Vec<Link>> {
        parse_reply(self.admin(LinkCall::List.request()).await?)
    }

    /// The status of a link. Fails with `RESOURCE_NOT_FOUND` if the link does not exist.
    pub async fn link_status(&self, name: &str, with_topics: bool) -> Result<LinkStatus> {
        let request = LinkCall::Status { name: name.to_owned(), with_topics }.request();
        parse_reply(self.admin(request).await?)
    }

    /// Replaces a link's definition if it still equals `expected`. Without `expected`, creates the
    /// link, after raising the extensions level if necessary.
    pub async fn put_link(
        &self,
        name: &str,
        definition: &LinkDefinition,
        expected: Option<&LinkDefinition>,
    ) -> Result<()> {
        if expected.is_none() && self.extensions_level().await? == Some(0) {
            // The level prevents a downgrade, so an invalid link must not raise it.
            validate_name(name).and_then(|()| definition.validate()).map_err(|message| {
                let resource = format!("link {name}");
                Rejection { resource, code: ErrorCode::INVALID_CONFIG, message }
            })?;
            self.set_extensions_level(EXTENSIONS_LEVEL).await?;
        }
        self.store_link(name, definition, expected).await
    }

    /// Like [`Client::put_link`], but never raises the extensions level.
    pub async fn store_link(
        &self,
        name: &str,
        definition: &LinkDefinition,
        expected: Option<&LinkDefinition>,
    ) -> Result<()> {
        let change = LinkRequest::Put {
            name: name.to_owned(),
            definition: Box::new(definition.clone()),
            expected: expected.cloned().map(Box::new),
        };
        self.change_link(name, &change).await
    }

    /// Deletes a link. Its read-only topics stay read-only.
    pub async fn delete_link(&self, name: &str) -> Result<()> {
        self.change_link(name, &LinkRequest::Delete { name: name.to_owned() }).await
    }

    /// Those `topics` that a link copies or has copied. Empty if the broker does not support links.
    pub async fn linked_topics(&self, topics: &[String]) -> Result<BTreeMap<String, LinkedTopic>> {
        let request = LinkCall::Topics(topics.to_vec()).request();
        match parse_reply(self.admin(request).await?) {
            Err(error) if error.code() == Some(ErrorCode::INVALID_REQUEST) => Ok(BTreeMap::new()),
            result => result,
        }
    }

    async fn change_link(&self, name: &str, change: &LinkRequest) -> Result<()> {
        let mut response = self.admin(change_request(change)).await?;
        let result = response.responses.pop().ok_or_else(no_result)?;
        check_extension(&format!("link {name}"), result.error_code, result.error_message)
    }
}
