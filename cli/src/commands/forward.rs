//! `barnabas forward`: a local proxy for clients that cannot reach or authenticate with the brokers
//! directly.

mod nodes;
mod relay;
mod rewrite;

use std::sync::Arc;

use clap::Args;
use tokio::signal;

use self::nodes::Nodes;
use crate::connection::Connector;
use crate::error::{Error, Result};
use crate::output::Report;
use crate::properties::address;

#[derive(Debug, Args)]
pub(crate) struct Forward {
    /// Local bootstrap port; 0 selects a free port.
    #[arg(short, long, default_value_t = 9092)]
    port: u16,
}

/// Runs the proxy until interrupted.
pub(crate) async fn run(connector: Connector, forward: &Forward) -> Result<Report> {
    let bootstrap: Vec<(String, u16)> =
        connector.bootstrap.iter().map(|text| address(text)).collect::<Result<_>>()?;
    let shown = connector.bootstrap.join(",");
    // Connect before listening: if the bootstrap address were this port, the proxy would loop.
    connector.cluster()?.metadata(Some(&[])).await?;
    let nodes = Arc::new(Nodes::new(connector.dialer));
    let port = nodes.listen(forward.port, bootstrap).map_err(|error| {
        let port = forward.port;
        Error::Failed(format!(
            "failed to listen on 127.0.0.1:{port}: {error}; choose another --port"
        ))
    })?;
    // Print immediately: scripts wait for this line.
    let text = format!(
        "{shown} is at 127.0.0.1:{port} until interrupted, without TLS or authentication. Any \
         local user can connect with your permissions.\n"
    );
    crate::text::print_stdout(&text)?;
    signal::ctrl_c().await?;
    Ok(Report::default())
}

#[cfg(test)]
mod tests {
    use std::io;

    use barnabas_runtime::network::{Dialer, PeerStream};
    use futures::future::BoxFuture;

    use super::*;

    /// A dialer whose connections always fail.
    #[derive(Debug)]
    struct FailingDialer;

    impl Dialer for FailingDialer {
        fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) })
        }
    }

    #[tokio::test]
    async fn fails_if_cluster_is_unreachable() {
        let protocol = barnabas_security::SecurityProtocol::Plaintext;
        let connector = Connector {
            dialer: Arc::new(FailingDialer),
            bootstrap: vec!["b:1".to_owned()],
            protocol,
        };
        let error = run(connector, &Forward { port: 0 }).await.unwrap_err().to_string();
        assert!(error.starts_with("cannot connect to b:1"), "{error}");
    }
}
