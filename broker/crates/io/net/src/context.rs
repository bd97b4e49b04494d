//! What is known about a connection.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use barnabas_security::Principal;

use crate::{AddressLimits, BusyTime};

/// What a listener is for: decides which APIs it serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListenerRole {
    /// Clients and other brokers.
    Broker,
    /// Controllers and brokers (`controller.listener.names`).
    Controller,
}

/// What is known about a connection for as long as it lives.
#[derive(Clone, Debug)]
pub struct ConnectionContext {
    /// Name of the listener that accepted it.
    pub listener: Arc<str>,
    /// What that listener is for.
    pub role: ListenerRole,
    /// Whether that listener is dedicated to nodes. Clients may still connect to it.
    pub is_internal: bool,
    /// The limits that apply once the peer turns out to be a client.
    pub address_limits: AddressLimits,
    /// The other side.
    pub peer: SocketAddr,
    /// Whether it has TLS.
    pub is_encrypted: bool,
    /// Who the other side is by its certificate; anonymous without one.
    pub principal: Principal,
    /// The library that it uses, once it has named it.
    pub software: OnceLock<Software>,
    /// How long threads have worked for it.
    pub busy: BusyTime,
}

/// A client's library, by its own account (KIP-511).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Software {
    /// The `client_software_name` of the client's ApiVersions request.
    pub name: String,
    /// The `client_software_version` of the client's ApiVersions request.
    pub version: String,
}
