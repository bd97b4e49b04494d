//! Client configs on the command line of the console tools.

use std::sync::Arc;

use barnabas_runtime::network::TcpDialer;

use super::session::Connection;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::properties::Properties;

/// Creates a client from the config file and `overrides`, which take precedence.
pub(super) async fn client(
    connection: &Connection,
    overrides: &[(String, String)],
) -> Result<(Cluster, Properties)> {
    let (cluster, configs) = connection.client_with_configs().await?;
    if overrides.is_empty() {
        return Ok((cluster, configs));
    }
    let bootstrap = configs.bootstrap().unwrap_or_default();
    let configs =
        overrides.iter().fold(configs, |all, (name, value)| all.with(name, value.clone()));
    let dialer = configs.dialer(Arc::new(TcpDialer))?;
    Ok((Cluster::new(dialer, &bootstrap, configs.protocol()?)?, configs))
}
