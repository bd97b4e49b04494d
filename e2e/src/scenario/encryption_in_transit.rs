//! Whoever listens between the pods of a cluster with TLS learns neither records nor passwords:
//! clients, brokers, controllers and the operator all encrypt. So do the brokers of a cluster whose
//! clients do not. What these clients send shows that the capture works. Nobody can pose as a node
//! without a certificate.

use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Access, Connection, Partition};
use barnabas_testkit::{ensure, repository};

use crate::scenario::brokers::{Brokers, THREE};
use crate::scenario::capture::Capture;
use crate::scenario::context::{READY_MAX, Stage, cluster_of};
use crate::scenario::user::User;

const HIDDEN: &str = "for the eyes of orders-app only";
const OPEN: &str = "for the eyes of everybody";
/// The topic of the open record.
const SAID: &str = "said";
/// Where nodes listen to each other: controllers and brokers.
const NODE_PORTS: [u16; 2] = [9090, 9091];
/// So many that most of them are within one packet.
const COUNT: usize = 1_000;
/// How long the capture may lag behind.
const SEEN_MAX: Duration = Duration::from_secs(30);

/// Records of the samples are sent, replicated and read.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_of("open", THREE))?;
    stage.kubernetes.apply_path(&stage.namespace, &repository().join("manifests/samples"))?;
    stage.settled("events", READY_MAX)?;
    stage.ready("kafkatopic/orders")?;
    stage.settled("open", READY_MAX)?;
    let capture = Capture::start(stage.bed, "tcp")?;
    let user = User::of(stage, "orders-app")?;
    user.send("orders", &format!("{HIDDEN}\n").repeat(COUNT))?;
    let read = user.receive("orders")?.lines().filter(|line| *line == HIDDEN).count();
    ensure!(read == COUNT, "{read} of {COUNT} records came back");

    let mut open = said(stage)?;
    // It comes after all others. A capture loses packets of a busy network now and then.
    stage.kubernetes.until("the open record is seen", SEEN_MAX, || {
        open.produce(SAID, 0, kafka::batch(kafka::now_ms(), [OPEN.as_bytes()]))?;
        capture.has(OPEN)
    })?;
    ensure!(!capture.has(HIDDEN)?, "a record went over the network in plaintext");
    ensure!(!capture.has(&user.files.text("password")?)?, "a password did");
    nodes_refuse(stage, &user)
}

/// Nodes end the handshake with whoever shows no certificate.
fn nodes_refuse(stage: &Stage<'_>, user: &User<'_>) -> Result<()> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, _) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let access = Access { login: None, ..user.files.access()? };
    for broker in Brokers::new(stage, "events").list()? {
        for port in NODE_PORTS {
            let address = format!("{}:{port}", broker.address);
            // With TLS 1.3, a client learns of the refusal when it reads.
            let connection = Connection::open_to(&address, host, &access);
            let received = connection.and_then(|mut connection| connection.receive_bytes());
            let is_refused =
                received.as_ref().is_err_and(|why| why.to_string().contains("CertificateRequired"));
            ensure!(is_refused, "without a certificate, {address} leads to {received:?}");
        }
    }
    Ok(())
}

/// Sends records without TLS, and leaves the connection to do it again. The other two brokers copy
/// them from the leader, and that is hidden.
fn said(stage: &Stage<'_>) -> Result<Connection> {
    let brokers = Brokers::new(stage, "open");
    brokers.ask(|connection| connection.create_replicated(SAID, 1, 3, &[]))?;
    let is_whole = |partition: &Partition| partition.leader >= 0 && partition.in_sync.len() == 3;
    brokers.until(SAID, "all replicas are in sync", READY_MAX, is_whole)?;
    let leader = brokers.topic(SAID)?.first().context("no partition")?.leader;
    let address = brokers.of(leader)?.address;
    let copies = Capture::start(stage.bed, &format!("tcp port 9091 and host {address}"))?;
    let mut connection = Connection::open(&format!("{address}:9092"))?;
    connection.produce(SAID, 0, kafka::batch(kafka::now_ms(), [OPEN.as_bytes(); COUNT]))?;
    let size = u64::try_from(2 * COUNT * OPEN.len())?;
    stage.kubernetes.until("both copies are seen", SEEN_MAX, || Ok(copies.size()? >= size))?;
    ensure!(!copies.has(OPEN)?, "brokers copied a record in plaintext");
    Ok(connection)
}
