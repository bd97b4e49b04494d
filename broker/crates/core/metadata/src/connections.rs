//! What a broker reports about its connections, as JSON in a
//! [`CONNECTIONS_RESOURCE`](crate::reserved::CONNECTIONS_RESOURCE).

use std::net::{IpAddr, SocketAddr};
use std::ops::AddAssign;

use serde::{Deserialize, Serialize};

/// Maximum rows in one broker's response.
pub const ROWS_MAX: usize = 10_000;
/// The longest interval over which a broker measures traffic.
pub const INTERVAL_MS_MAX: u64 = 20_000;

/// A request to one broker. The response has only the rows that the caller may see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ConnectionsQuery {
    /// Returns a [`ConnectionList`].
    List {
        /// Selects the connections of one user.
        user: Option<String>,
    },
    /// Measures, and then returns the [`ClientTraffic`] of the busiest clients.
    Traffic {
        /// How long to measure, at most [`INTERVAL_MS_MAX`].
        interval_ms: u64,
        /// What to rank by.
        order: TrafficOrder,
        /// Maximum rows.
        limit: usize,
    },
}

/// The authenticated connections of one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionList {
    /// At most [`ROWS_MAX`], by user and then by age.
    pub connections: Vec<Connection>,
    /// How many there are.
    pub total: usize,
}

/// One connection. The client chooses its ID and software, so escape them for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Connection {
    /// The principal's name.
    pub user: String,
    /// The client ID of the last request, truncated.
    pub client_id: String,
    /// The client library's name and version, truncated. Empty if it has not told them.
    pub software: String,
    /// The client's address.
    pub address: SocketAddr,
    /// The listener's name.
    pub listener: String,
    /// The SASL mechanism, `mTLS` or `none`.
    pub mechanism: String,
    /// The state of what the client authenticated with.
    pub credential: Credential,
    /// Time since the authentication.
    pub age_ms: u64,
    /// Time since the last request.
    pub idle_ms: u64,
    /// Totals since the authentication.
    pub traffic: Traffic,
}

/// The state of a connection's credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Credential {
    /// The client did not authenticate.
    None,
    /// A SCRAM password that is still stored.
    Current,
    /// A SCRAM password that was replaced or deleted.
    Outdated,
    /// A PLAIN password from the broker's configuration.
    Configured,
    /// An OAuth or delegation token.
    Token,
    /// A client certificate.
    Certificate {
        /// Its expiry, since the Unix epoch.
        expires_ms: i64,
    },
}

/// Requests and what they cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Traffic {
    /// Requests received.
    pub requests: u64,
    /// Bytes received.
    pub bytes_in: u64,
    /// Bytes sent.
    pub bytes_out: u64,
    /// Thread time, without waiting.
    pub time_us: u64,
}

/// The traffic of one user, client ID and address during an interval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClientTraffic {
    /// The principal's name.
    pub user: String,
    /// The client ID, truncated. Escape it for display.
    pub client_id: String,
    /// The client's address.
    pub address: IpAddr,
    /// Connections that were open during the interval.
    pub connections: u64,
    /// Totals of the interval.
    pub traffic: Traffic,
}

/// What ranks clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TrafficOrder {
    /// Bytes in both directions.
    Bytes,
    /// Requests.
    Requests,
    /// Thread time.
    Time,
}

impl Traffic {
    /// The value by which `order` ranks, highest first.
    #[must_use]
    pub fn rank(&self, order: TrafficOrder) -> u64 {
        match order {
            TrafficOrder::Bytes => self.bytes_in.saturating_add(self.bytes_out),
            TrafficOrder::Requests => self.requests,
            TrafficOrder::Time => self.time_us,
        }
    }

    /// The traffic after `earlier` totals.
    #[must_use]
    pub fn since(self, earlier: Self) -> Self {
        self.combine(earlier, u64::saturating_sub)
    }

    fn combine(self, other: Self, operation: fn(u64, u64) -> u64) -> Self {
        Self {
            requests: operation(self.requests, other.requests),
            bytes_in: operation(self.bytes_in, other.bytes_in),
            bytes_out: operation(self.bytes_out, other.bytes_out),
            time_us: operation(self.time_us, other.time_us),
        }
    }
}

impl AddAssign for Traffic {
    fn add_assign(&mut self, other: Self) {
        *self = self.combine(other, u64::saturating_add);
    }
}
