//! Asks each broker what each principal may do.

use std::collections::BTreeMap;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};

use super::clients::Credentials;
use super::{CLUSTER, TIMEOUT, list, text};
use crate::scenario::context::Fixture;

/// A principal's Secret, which is empty for `ANONYMOUS`, and the port of its listener.
type Principal = (&'static str, u16);

const TOPIC_OPERATOR: Principal = ("shop-entity-topic-operator-certs", 9091);
pub(super) const SECURED: [Principal; 5] =
    [("", 9092), ("admin", 9093), ("counter", 9093), ("clerk", 9094), TOPIC_OPERATOR];
pub(super) const OPEN: [Principal; 3] = [("", 9092), ("clerk", 9094), TOPIC_OPERATOR];
/// The names of topics, groups and transactional IDs.
const NAMES: [&str; 3] = ["orders", "order-counts", "clerk"];
/// The last version with the authorized operations of the cluster.
const METADATA_VERSION: i16 = 10;

/// The decisions for one principal, by resource.
type Decisions = BTreeMap<String, String>;

pub(super) struct Access<'a> {
    fixture: &'a Fixture<'a>,
    brokers: &'a [u32],
    expected: Vec<(Principal, ClientSecurity, Decisions)>,
}

impl<'a> Access<'a> {
    /// Records the credentials and the decisions, once all brokers have the users and ACLs.
    pub(super) fn record(
        fixture: &'a Fixture<'a>,
        principals: &[Principal],
        brokers: &'a [u32],
    ) -> Result<Self> {
        let mut access = None;
        fixture.kubernetes.until("the brokers agree on access", TIMEOUT, || {
            access.insert(Self::of_first(fixture, principals, brokers)?).compare().map(|()| true)
        })?;
        access.context("no decisions")
    }

    fn of_first(
        fixture: &'a Fixture<'a>,
        principals: &[Principal],
        brokers: &'a [u32],
    ) -> Result<Self> {
        let mut expected = Vec::new();
        for &(secret, port) in principals {
            let security = match secret {
                "" => ClientSecurity::default(),
                _ => Credentials::read(fixture, secret)?.files.access()?,
            };
            let decisions = ask(fixture, brokers[0], port, &security).context(secret)?;
            expected.push(((secret, port), security, decisions));
        }
        Ok(Self { fixture, brokers, expected })
    }

    pub(super) fn compare(&self) -> Result<()> {
        for ((secret, port), security, expected) in &self.expected {
            for &broker in self.brokers {
                let found = ask(self.fixture, broker, *port, security).context(secret)?;
                ensure!(
                    found == *expected,
                    "broker {broker} gives {secret:?} {found:?} instead of {expected:?}"
                );
            }
        }
        Ok(())
    }
}

/// Runs `work` with a connection to one broker.
pub(super) fn connected<T>(
    fixture: &Fixture<'_>,
    (broker, port): (u32, u16),
    security: &ClientSecurity,
    work: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    let pods = list(fixture, "pods")?;
    let mut names = pods.iter().map(|it| text(it, "/metadata/name"));
    let pod = names.find(|it| it.ends_with(&format!("-{broker}"))).context("no such broker")?;
    let forward = fixture.kubernetes.forward(&fixture.namespace, &format!("pod/{pod}"), port)?;
    let host = format!("{CLUSTER}-kafka-bootstrap.{}.svc", fixture.namespace);
    let mut connection = Connection::open_with_server_name(forward.address(), &host, security)?;
    connection.set_read_timeout(TIMEOUT)?;
    work(&mut connection)
}

fn ask(
    fixture: &Fixture<'_>,
    broker: u32,
    port: u16,
    security: &ClientSecurity,
) -> Result<Decisions> {
    connected(fixture, (broker, port), security, |connection| {
        let topic = |name: &str| MetadataRequestTopic {
            name: Some(name.to_owned()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(NAMES.map(topic).into()),
            allow_auto_topic_creation: false,
            include_cluster_authorized_operations: true,
            include_topic_authorized_operations: true,
        };
        let response = connection.request(&request, METADATA_VERSION)?;
        let cluster = format!("{:b}", response.cluster_authorized_operations);
        let mut decisions = Decisions::from([("cluster".to_owned(), cluster)]);
        for topic in response.topics {
            let decision =
                format!("{:?} {:b}", topic.error_code, topic.topic_authorized_operations);
            decisions.insert(format!("topic {}", topic.name.unwrap_or_default()), decision);
        }
        for (key_type, denial) in [
            (0, ErrorCode::GROUP_AUTHORIZATION_FAILED),
            (1, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
        ] {
            let coordinator_keys = NAMES.map(str::to_owned).into();
            let request =
                FindCoordinatorRequest { key_type, coordinator_keys, ..Default::default() };
            for it in connection.request(&request, 4)?.coordinators {
                let is_denied = it.error_code == denial;
                decisions.insert(format!("{denial:?} {}", it.key), is_denied.to_string());
            }
        }
        Ok(decisions)
    })
}
