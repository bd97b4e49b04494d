//! Parsing and validation of the node's configuration.

mod access;
mod bounds;
mod broker;
mod bucket;
mod console;
mod error;
mod groups;
mod http_api;
mod jaas;
mod listener;
mod rest_proxy;
mod roles;
mod sasl;
mod settings;
mod telemetry;
mod text;
mod voter;

#[cfg(test)]
mod file_tests;
#[cfg(test)]
mod tests;

pub use barnabas_properties::{Property, SyntaxError, parse};
pub use bounds::RequestBounds;
pub use broker::{BrokerConfig, Quorum};
pub use bucket::{BucketConfig, RestoreConfig};
pub use console::{ConsoleConfig, OidcConfig};
pub use error::{Origin, SettingsError};
pub use http_api::HttpApiConfig;
pub use listener::{AdvertisedListener, Listener, inter_broker_listener};
pub use rest_proxy::RestProxyConfig;
pub use roles::Roles;
pub use sasl::{SaslConfig, SaslListener, TokenValidation};
pub use settings::{Settings, UnknownConfigPolicy};
pub use text::read_text;
pub use voter::{Voter, parse_voters};
