//! Sums the traffic of an interval by user, client ID and address.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use barnabas_metadata::connections::{ClientTraffic, ROWS_MAX, Traffic};
use barnabas_runtime::Unpoisoned;

use super::login::Login;
use super::viewer::Viewer;

/// Stands for the client IDs beyond [`ROWS_MAX`], such as those of a client that never reuses one.
const OTHER_CLIENTS: &str = "(others)";

/// The user, the client ID and the address.
type Client = (Arc<str>, String, IpAddr);

#[derive(Debug)]
pub(super) struct Sample {
    pub viewer: Viewer,
    /// The totals at the start, by login.
    before: BTreeMap<u64, Traffic>,
    /// Connections and their traffic.
    clients: Mutex<BTreeMap<Client, (u64, Traffic)>>,
}

impl Sample {
    pub(super) fn new<'a>(viewer: Viewer, open: impl Iterator<Item = (u64, &'a Login)>) -> Self {
        let visible = open.filter(|(_, login)| viewer.sees(login));
        let before = visible.map(|(id, login)| (id, login.traffic())).collect();
        Self { viewer, before, clients: Mutex::default() }
    }

    /// Counts a login that closes, or is open at the end. Nodes are left out, because replication
    /// would outrank the producer that causes it.
    pub(super) fn add(&self, id: u64, login: &Login) {
        if login.has_node_traffic() || !self.viewer.sees(login) {
            return;
        }
        let address = login.connection.peer.ip().to_canonical();
        let mut client = (Arc::clone(&login.user), login.client_id(), address);
        let mut clients = self.clients.lock().unpoisoned();
        if clients.len() >= ROWS_MAX && !clients.contains_key(&client) {
            OTHER_CLIENTS.clone_into(&mut client.1);
        }
        let (connections, traffic) = clients.entry(client).or_default();
        *connections += 1;
        *traffic += login.traffic().since(self.before.get(&id).copied().unwrap_or_default());
    }

    pub(super) fn rows(&self) -> Vec<ClientTraffic> {
        let clients = std::mem::take(&mut *self.clients.lock().unpoisoned());
        let row = |((user, client_id, address), (connections, traffic)): (Client, _)| {
            ClientTraffic { user: user.to_string(), client_id, address, connections, traffic }
        };
        clients.into_iter().map(row).collect()
    }
}
