//! Why a connection ends.

use std::io;
use std::net::SocketAddr;

use barnabas_wire::FrameError;

use crate::{BadRequest, Connections};

#[derive(Debug, thiserror::Error)]
pub(super) enum CloseReason {
    #[error("closed by the client")]
    Closed,
    #[error("idle timeout expired")]
    Idle,
    #[error("a request made no progress for too long")]
    Stalled,
    #[error("a request arrived too slowly")]
    Slow,
    #[error("the broker is shutting down")]
    Stopped,
    #[error("its credential was revoked")]
    Revoked,
    #[error("the client has to refresh its metadata")]
    Recalled,
    #[error("a request that expects no response failed")]
    FatalRequest,
    #[error(
        "the broker's last connections are reserved for other tenants; close connections, or \
         raise max.connections and the file limit (ulimit -n)"
    )]
    OverShare,
    #[error(
        "the client did not read its responses in time while the broker was short of memory; \
         fix the client, or raise the broker's memory limit"
    )]
    Unread,
    #[error(
        "a request of {size} bytes exceeds the {max} bytes that the broker's memory allows; send \
         smaller requests, or raise the broker's memory limit"
    )]
    OverMemory { size: usize, max: usize },
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Request(#[from] BadRequest),
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl CloseReason {
    pub(super) fn log(&self, peer: SocketAddr, connections: &Connections) {
        match self {
            Self::Closed
            | Self::Idle
            | Self::Stopped
            | Self::Revoked
            | Self::Recalled
            | Self::Io(_) => {
                tracing::debug!(%peer, reason = %self, "connection closed");
            }
            Self::Stalled
            | Self::Slow
            | Self::FatalRequest
            | Self::OverShare
            | Self::Unread
            | Self::OverMemory { .. }
            | Self::Frame(_)
            | Self::Request(_) => {
                if let Some(left_out) = connections.admit_warning(peer.ip()) {
                    tracing::warn!(%peer, reason = %self, left_out, "connection closed");
                } else {
                    tracing::info!(%peer, reason = %self, "connection closed");
                }
            }
        }
    }
}
