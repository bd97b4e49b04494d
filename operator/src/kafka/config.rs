//! Client configuration for clusters that tenants control and the operator cannot trust.

use std::sync::LazyLock;
use std::time::Duration;

use barnabas_client::ResponseBudget;
use barnabas_client::cluster::{ClientConfig, ConnectionMode};

const CLIENT_ID: &str = "barnabas-operator";
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Longer than the broker-side timeout in the requests.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Enough for the metadata of 190,000 partitions with three replicas.
const RESPONSE_BYTES_MAX: u32 = 8 << 20;
/// Limits how long an incomplete response holds memory that other clusters may be waiting for.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Shared by all clusters, so that no tenant can exhaust the operator's memory or starve the other
/// tenants. Decoding needs up to four times the response size more, which the chart's memory limit
/// covers.
static BUDGET: LazyLock<ResponseBudget> =
    LazyLock::new(|| ResponseBudget::new(RESPONSE_BYTES_MAX, RECEIVE_TIMEOUT));

/// `bootstrap` is `host:port`. If it is malformed, every request fails.
pub(super) fn client_config(bootstrap: &str) -> ClientConfig {
    ClientConfig {
        mode: ConnectionMode::BootstrapOnly,
        connect_timeout: CONNECT_TIMEOUT,
        request_timeout: REQUEST_TIMEOUT,
        budget: Some(BUDGET.clone()),
        ..ClientConfig::new(CLIENT_ID, split_address(bootstrap).into_iter().collect())
    }
}

pub(super) fn split_address(address: &str) -> Option<(String, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    Some((host.trim_matches(['[', ']']).to_owned(), port.parse().ok()?))
}
