//! Simulated Kafka clients that record their results in the history.

mod acl_admin;
mod admin;
mod administrator;
mod bystander;
mod committed_consumer;
mod committer;
mod connection;
mod consumer;
mod dead_letter_reader;
mod deleter;
mod hanging_producer;
mod keyed;
mod leader_rotator;
mod leaving_member;
mod ledger;
mod lineage_reader;
mod link_admin;
mod log_reader;
mod marker_replayer;
mod member;
mod offsets;
mod prober;
mod producer;
mod reassigner;
mod registrar;
mod router;
mod share_consumer;
mod subscriber;
mod tenants;
mod throttler;
mod tiering_switch;
mod topic_recreator;
mod tuner;
mod txn_producer;
mod unregistration;
mod upgrader;
mod user;
mod voter_admin;

pub use acl_admin::AclAdmin;
pub use admin::{TopicSpec, configure_group, create_coordinator_topics, create_topics, grow_topic};
pub use administrator::Administrator;
pub use bystander::{BYSTANDER_TOPIC, stay_subscribed};
pub use committed_consumer::{CommittedConsumer, read_committed};
pub use committer::{Committer, await_committed, await_committed_with_epoch, commit_offset};
pub use connection::NoResponse;
pub(crate) use connection::reader_tasks;
pub use consumer::{Consumer, read_all, read_range};
pub use dead_letter_reader::DeadLetterReader;
pub use deleter::{Deleter, delete_records};
pub use hanging_producer::HangingProducer;
pub use keyed::{KeyedProducer, append_keyed};
pub use leader_rotator::LeaderRotator;
pub use leaving_member::LeavingMember;
pub use ledger::{LEDGER_COPY, LEDGER_PRODUCER_ID, LEDGER_TOPIC, Ledger, write_entry};
pub use lineage_reader::LineageReader;
pub use link_admin::{LINK, LinkAdmin};
pub use log_reader::{LogContents, StoredRecord, read_log, read_log_with};
pub use marker_replayer::MarkerReplayer;
pub use member::Member;
pub use prober::{probe_transactional_id, write_value};
pub use producer::Producer;
pub use reassigner::{Reassigner, reassign};
pub use registrar::Registrar;
pub use router::Router;
pub use share_consumer::{ShareConsumer, ShareGroup, create_share_group};
pub use subscriber::{Membership, Protocol, Subscriber, Subscription};
pub use tenants::{TenantProducer, create_if_allowed, put_tenant};
pub use throttler::Throttler;
pub use tiering_switch::TieringSwitch;
pub use topic_recreator::{RECREATED_TOPIC, TopicRecreator, delete_topic};
pub use tuner::{FETCHERS, tune_fetchers};
pub use txn_producer::{DelayedRequests, TxnProducer, TxnProfile};
pub use unregistration::unregister_controllers;
pub use upgrader::Upgrader;
pub use voter_admin::{MIN_VOTERS, VoterAdmin};

use std::net::IpAddr;

/// Number of client hosts.
const CLIENTS: u8 = 4;

/// Addresses of the client hosts.
#[must_use]
pub fn addresses() -> Vec<IpAddr> {
    (1..=CLIENTS).map(|host| IpAddr::from([10, 0, 1, host])).collect()
}
