//! Server-side TLS handshake.

use std::fmt::Display;
use std::io;
use std::sync::Arc;

use barnabas_runtime::network::Stream;
use barnabas_tls::{Accepted, HandshakeError, TlsListener};
use tokio::time::timeout;

use crate::{ConnectionContext, Connections};

/// Performs the TLS handshake and adds the client's principal to the context. Returns `None` on
/// failure or timeout.
pub(super) async fn handshake(
    tls: &TlsListener,
    stream: Box<dyn Stream>,
    mut context: ConnectionContext,
    connections: &Connections,
    on_rejection: impl FnOnce(&ConnectionContext, &dyn Display),
) -> Option<(Box<dyn Stream>, ConnectionContext)> {
    let budget = connections.handshake_budget(context.is_internal);
    let accepted = timeout(connections.limits.max_handshake, budget.run(tls.accept(stream))).await;
    match accepted {
        Ok(Ok(Accepted { stream, principal, certificate })) => {
            context.is_encrypted = true;
            context.certificate = certificate.map(Arc::new);
            if let Some(principal) = principal {
                context.principal = principal;
            }
            return Some((stream, context));
        }
        Ok(Err(HandshakeError::Io(error))) if error.kind() != io::ErrorKind::InvalidData => {
            // Not an authentication failure. Load balancer health checks do this routinely.
            let (peer, listener) = (context.peer, &context.listener);
            tracing::debug!(%peer, %listener, %error, "connection closed during TLS handshake");
        }
        Ok(Err(error)) => on_rejection(&context, &error),
        Err(_) => on_rejection(&context, &"TLS handshake timed out"),
    }
    None
}
