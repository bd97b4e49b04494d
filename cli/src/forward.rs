//! `barnabas forward`: a cluster on ports of this machine, for clients that cannot reach or
//! authenticate with the brokers themselves.

mod nodes;
mod relay;
mod rewrite;

use std::sync::Arc;

use clap::Args;
use tokio::signal;

use self::nodes::Nodes;
use crate::connection::Reach;
use crate::error::{Error, Result};
use crate::output::Report;
use crate::properties::address;

#[derive(Debug, Args)]
pub(crate) struct Forward {
    /// The port that clients start from; 0 takes a free one.
    #[arg(short, long, default_value_t = 9092)]
    port: u16,
}

/// Works until it is interrupted.
pub(crate) async fn run(reach: Reach, forward: &Forward) -> Result<Report> {
    let bootstrap: Vec<(String, u16)> =
        reach.bootstrap.iter().map(|text| address(text)).collect::<Result<_>>()?;
    let shown = reach.bootstrap.join(",");
    // A cluster that is not there could be this port itself, which would call itself for ever.
    reach.cluster()?.metadata(Some(&[])).await?;
    let nodes = Arc::new(Nodes::new(reach.dialer));
    let port = nodes.listen(forward.port, bootstrap).map_err(|error| {
        let port = forward.port;
        Error::Failed(format!("cannot listen on 127.0.0.1:{port}: {error}; choose another --port"))
    })?;
    // Before the end, for whoever waits for it.
    let text = format!(
        "{shown} is at 127.0.0.1:{port} until this ends, without TLS and login. Whoever uses this \
         machine can connect with your rights.\n"
    );
    crate::text::say(&text)?;
    signal::ctrl_c().await?;
    Ok(Report::default())
}

#[cfg(test)]
mod tests {
    use std::io;

    use barnabas_runtime::network::{Dialer, PeerStream};
    use futures::future::BoxFuture;

    use super::*;

    /// A network without anybody.
    #[derive(Debug)]
    struct Nobody;

    impl Dialer for Nobody {
        fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) })
        }
    }

    #[tokio::test]
    async fn only_a_cluster_that_is_there_is_forwarded() {
        let protocol = barnabas_security::SecurityProtocol::Plaintext;
        let reach = Reach { dialer: Arc::new(Nobody), bootstrap: vec!["b:1".to_owned()], protocol };
        let error = run(reach, &Forward { port: 0 }).await.unwrap_err().to_string();
        assert!(error.starts_with("cannot connect to b:1"), "{error}");
    }
}
