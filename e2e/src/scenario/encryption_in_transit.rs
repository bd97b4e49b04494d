//! A packet capture of a TLS cluster must reveal no records or passwords. Replication is encrypted
//! even with plaintext clients, whose traffic proves that the capture works. Internal listeners
//! must require a certificate.

use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, ClientSecurity, Connection, Partition};
use barnabas_testkit::{ensure, repository};

use crate::scenario::brokers::{Brokers, THREE_NODE_POOL};
use crate::scenario::capture::Capture;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};
use crate::scenario::user::User;

const HIDDEN: &str = "for the eyes of orders-app only";
const OPEN: &str = "for the eyes of everybody";
/// The topic for plaintext records.
const PLAINTEXT_TOPIC: &str = "said";
/// The controller and inter-broker ports.
const NODE_PORTS: [u16; 2] = [9090, 9091];
/// Enough records that most are not split across packets.
const COUNT: usize = 1_000;
/// How long the capture may lag behind.
const CAPTURE_TIMEOUT: Duration = Duration::from_secs(30);

/// Records of the samples are sent, replicated and read.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools("open", THREE_NODE_POOL))?;
    fixture.kubernetes.apply_path(&fixture.namespace, &repository().join("manifests/samples"))?;
    fixture.await_reconciled("events", READY_TIMEOUT)?;
    fixture.await_ready("kafkatopic/orders")?;
    fixture.await_reconciled("open", READY_TIMEOUT)?;
    let capture = Capture::start(fixture.local_cluster, "tcp")?;
    let user = User::load(fixture, "orders-app")?;
    user.send("orders", &format!("{HIDDEN}\n").repeat(COUNT))?;
    let read = user.receive("orders")?.lines().filter(|line| *line == HIDDEN).count();
    ensure!(read == COUNT, "{read} of {COUNT} records came back");

    let mut open = produce_plaintext(fixture)?;
    // Sent last, and repeatedly, because captures on a busy network drop packets.
    fixture.kubernetes.until("the plaintext record is captured", CAPTURE_TIMEOUT, || {
        open.produce(PLAINTEXT_TOPIC, 0, kafka::batch(kafka::now_ms(), [OPEN.as_bytes()]))?;
        capture.contains(OPEN)
    })?;
    ensure!(!capture.contains(HIDDEN)?, "a record went over the network in plaintext");
    ensure!(!capture.contains(&user.files.text("password")?)?, "a password was sent in plaintext");
    nodes_require_certificates(fixture, &user)
}

/// Checks that internal listeners reject a handshake without a client certificate.
fn nodes_require_certificates(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, _) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let access = ClientSecurity { login: None, ..user.files.access()? };
    for broker in Brokers::new(fixture, "events").list()? {
        for port in NODE_PORTS {
            let address = format!("{}:{port}", broker.address);
            // With TLS 1.3, the rejection surfaces on the first read.
            let connection = Connection::open_with_server_name(&address, host, &access);
            let received = connection.and_then(|mut connection| connection.receive_bytes());
            let is_rejected = received
                .as_ref()
                .is_err_and(|error| error.to_string().contains("CertificateRequired"));
            ensure!(is_rejected, "without a certificate, {address} returned {received:?}");
        }
    }
    Ok(())
}

/// Produces without TLS, checks that replication is encrypted and returns the connection.
fn produce_plaintext(fixture: &Fixture<'_>) -> Result<Connection> {
    let brokers = Brokers::new(fixture, "open");
    brokers.query(|connection| connection.create_replicated(PLAINTEXT_TOPIC, 1, 3, &[]))?;
    let is_in_sync = |partition: &Partition| partition.leader >= 0 && partition.in_sync.len() == 3;
    brokers.until(PLAINTEXT_TOPIC, "all replicas are in sync", READY_TIMEOUT, is_in_sync)?;
    let leader = brokers.topic(PLAINTEXT_TOPIC)?.first().context("no partition")?.leader;
    let address = brokers.by_id(leader)?.address;
    let copies =
        Capture::start(fixture.local_cluster, &format!("tcp port 9091 and host {address}"))?;
    let mut connection = Connection::open(&format!("{address}:9092"))?;
    connection.produce(
        PLAINTEXT_TOPIC,
        0,
        kafka::batch(kafka::now_ms(), [OPEN.as_bytes(); COUNT]),
    )?;
    let size = u64::try_from(2 * COUNT * OPEN.len())?;
    fixture
        .kubernetes
        .until("both copies are seen", CAPTURE_TIMEOUT, || Ok(copies.size()? >= size))?;
    ensure!(!copies.contains(OPEN)?, "brokers copied a record in plaintext");
    Ok(connection)
}
