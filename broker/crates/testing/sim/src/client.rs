//! Clients that speak the protocol and write down the answers.

mod abandoner;
mod admin;
mod administrator;
mod auditor;
mod committer;
mod connection;
mod consumer;
mod deleter;
mod elector;
mod granter;
mod keyed;
mod leaver;
mod member;
mod mover;
mod offsets;
mod prober;
mod producer;
mod remaker;
mod repeater;
mod rotator;
mod router;
mod sharer;
mod subscriber;
mod throttler;
mod transactor;
mod tuner;
mod upgrader;
mod user;

pub use abandoner::Abandoner;
pub use admin::{TopicPlan, configure_group, create_topics};
pub use administrator::Administrator;
pub use auditor::{Auditor, read_committed};
pub use committer::Committer;
pub use connection::Lost;
pub use consumer::{Consumer, read_all};
pub use deleter::Deleter;
pub use elector::{Elector, LEAST_VOTERS};
pub use granter::Granter;
pub use keyed::KeyedProducer;
pub use leaver::Leaver;
pub use member::Member;
pub use mover::Mover;
pub use prober::{probe_transactional_id, probe_write};
pub use producer::Producer;
pub use remaker::{REMADE_TOPIC, Remaker};
pub use repeater::Repeater;
pub use rotator::Rotator;
pub use router::Router;
pub use sharer::{ShareGroup, Sharer, begin_share_group};
pub use subscriber::{Membership, Protocol, Subscriber, Subscription};
pub use throttler::Throttler;
pub use transactor::{Habits, Late, Transactor};
pub use tuner::{FETCHERS, tune_fetchers};
pub use upgrader::Upgrader;

use std::net::IpAddr;

/// Machines of clients.
const CLIENTS: u8 = 4;

/// Addresses of the clients' machines.
#[must_use]
pub fn addresses() -> Vec<IpAddr> {
    (1..=CLIENTS).map(|host| IpAddr::from([10, 0, 1, host])).collect()
}
