//! A packet capture of a TLS cluster must reveal no records or passwords. Replication is encrypted
//! even with plaintext clients, whose traffic proves that the capture works. Internal listeners
//! must require a certificate.

use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Access, Connection, Partition};
use barnabas_testkit::{ensure, repository};

use crate::scenario::brokers::{Brokers, THREE};
use crate::scenario::capture::Capture;
use crate::scenario::context::{READY_TIMEOUT, Stage, cluster_of};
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
const SEEN_MAX: Duration = Duration::from_secs(30);

/// Records of the samples are sent, replicated and read.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_of("open", THREE))?;
    stage.kubernetes.apply_path(&stage.namespace, &repository().join("manifests/samples"))?;
    stage.settled("events", READY_TIMEOUT)?;
    stage.ready("kafkatopic/orders")?;
    stage.settled("open", READY_TIMEOUT)?;
    let capture = Capture::start(stage.bed, "tcp")?;
    let user = User::of(stage, "orders-app")?;
    user.send("orders", &format!("{HIDDEN}\n").repeat(COUNT))?;
    let read = user.receive("orders")?.lines().filter(|line| *line == HIDDEN).count();
    ensure!(read == COUNT, "{read} of {COUNT} records came back");

    let mut open = produce_plaintext(stage)?;
    // Sent last, and repeatedly, because captures on a busy network drop packets.
    stage.kubernetes.until("the plaintext record is captured", SEEN_MAX, || {
        open.produce(PLAINTEXT_TOPIC, 0, kafka::batch(kafka::now_ms(), [OPEN.as_bytes()]))?;
        capture.has(OPEN)
    })?;
    ensure!(!capture.has(HIDDEN)?, "a record went over the network in plaintext");
    ensure!(!capture.has(&user.files.text("password")?)?, "a password was sent in plaintext");
    nodes_require_certificates(stage, &user)
}

/// Checks that internal listeners reject a handshake without a client certificate.
fn nodes_require_certificates(stage: &Stage<'_>, user: &User<'_>) -> Result<()> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, _) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let access = Access { login: None, ..user.files.access()? };
    for broker in Brokers::new(stage, "events").list()? {
        for port in NODE_PORTS {
            let address = format!("{}:{port}", broker.address);
            // With TLS 1.3, the rejection surfaces on the first read.
            let connection = Connection::open_to(&address, host, &access);
            let received = connection.and_then(|mut connection| connection.receive_bytes());
            let is_rejected =
                received.as_ref().is_err_and(|why| why.to_string().contains("CertificateRequired"));
            ensure!(is_rejected, "without a certificate, {address} returned {received:?}");
        }
    }
    Ok(())
}

/// Produces without TLS, checks that replication is encrypted and returns the connection.
fn produce_plaintext(stage: &Stage<'_>) -> Result<Connection> {
    let brokers = Brokers::new(stage, "open");
    brokers.ask(|connection| connection.create_replicated(PLAINTEXT_TOPIC, 1, 3, &[]))?;
    let is_in_sync = |partition: &Partition| partition.leader >= 0 && partition.in_sync.len() == 3;
    brokers.until(PLAINTEXT_TOPIC, "all replicas are in sync", READY_TIMEOUT, is_in_sync)?;
    let leader = brokers.topic(PLAINTEXT_TOPIC)?.first().context("no partition")?.leader;
    let address = brokers.of(leader)?.address;
    let copies = Capture::start(stage.bed, &format!("tcp port 9091 and host {address}"))?;
    let mut connection = Connection::open(&format!("{address}:9092"))?;
    connection.produce(
        PLAINTEXT_TOPIC,
        0,
        kafka::batch(kafka::now_ms(), [OPEN.as_bytes(); COUNT]),
    )?;
    let size = u64::try_from(2 * COUNT * OPEN.len())?;
    stage.kubernetes.until("both copies are seen", SEEN_MAX, || Ok(copies.size()? >= size))?;
    ensure!(!copies.has(OPEN)?, "brokers copied a record in plaintext");
    Ok(connection)
}
