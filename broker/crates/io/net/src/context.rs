//! Per-connection metadata.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use barnabas_security::Principal;
use barnabas_tls::ClientCertificate;

use crate::{AddressLimits, BusyTime, Closer, ListenerRole};

/// Metadata that lasts for the lifetime of a connection.
#[derive(Clone, Debug)]
pub struct ConnectionContext {
    /// Name of the accepting listener.
    pub listener: Arc<str>,
    /// Role of the listener.
    pub role: ListenerRole,
    /// Whether that listener is dedicated to nodes. Clients may still connect to it.
    pub is_internal: bool,
    /// The limits that apply once the peer turns out to be a client.
    pub address_limits: AddressLimits,
    /// Remote address.
    pub peer: SocketAddr,
    /// Whether the connection uses TLS.
    pub is_encrypted: bool,
    /// Principal from the client certificate; anonymous without a certificate.
    pub principal: Principal,
    /// The client certificate, if one was presented.
    pub certificate: Option<Arc<ClientCertificate>>,
    /// Ends the connection.
    pub closer: Closer,
    /// Client library, once reported in ApiVersions.
    pub software: OnceLock<ClientSoftware>,
    /// Thread time spent on the connection.
    pub busy: BusyTime,
}

/// A client's self-reported library name and version (KIP-511).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientSoftware {
    /// The `client_software_name` of the client's ApiVersions request.
    pub name: String,
    /// The `client_software_version` of the client's ApiVersions request.
    pub version: String,
}
