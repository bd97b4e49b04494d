//! Listener roles.

/// The role of a listener, which determines the APIs it serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListenerRole {
    /// Clients and other brokers.
    Broker,
    /// Controllers and brokers (`controller.listener.names`).
    Controller,
}
