//! The identity of a client that pushes metrics.

use std::net::SocketAddr;

use barnabas_metadata::config::{ClientAttribute, ClientMetricsConfig};
use barnabas_wire::Uuid;

/// The attributes of a client.
#[derive(Clone, Copy, Debug)]
pub struct Client<'a> {
    /// The client instance id assigned by a broker.
    pub instance_id: Uuid,
    /// `client.id`.
    pub client_id: Option<&'a str>,
    /// The client software name, if reported.
    pub software_name: Option<&'a str>,
    /// The client software version, if reported.
    pub software_version: Option<&'a str>,
    /// The source address.
    pub peer: SocketAddr,
}

impl Client<'_> {
    /// The value of an attribute; none if it is not known.
    #[must_use]
    pub fn attribute(&self, attribute: ClientAttribute) -> Option<String> {
        match attribute {
            ClientAttribute::InstanceId => Some(self.instance_id.to_string()),
            ClientAttribute::ClientId => self.client_id.map(str::to_owned),
            ClientAttribute::SoftwareName => self.software_name.map(str::to_owned),
            ClientAttribute::SoftwareVersion => self.software_version.map(str::to_owned),
            ClientAttribute::SourceAddress => Some(self.peer.ip().to_canonical().to_string()),
            ClientAttribute::SourcePort => Some(self.peer.port().to_string()),
        }
    }

    /// Whether this client matches a subscription's patterns.
    pub(crate) fn matches(&self, config: &ClientMetricsConfig) -> bool {
        config.patterns.iter().all(|(attribute, pattern)| {
            self.attribute(*attribute).is_some_and(|value| pattern.matches(&value))
        })
    }
}
