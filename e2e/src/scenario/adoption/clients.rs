//! Clients that are configured from Strimzi's Secrets and Services.

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Socket;
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::security_config::tls_client_config;
use barnabas_testkit::steady_producer::{Interval, SteadyProducer};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::user_secret::UserFiles;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tempfile::TempDir;

use super::{CLUSTER, TIMEOUT, list, text};
use crate::frameworks::{example, streams_example};
use crate::scenario::context::Fixture;

/// A copy of a Secret, with the cluster's CA as `ca.crt`.
pub(super) struct Credentials {
    pub files: UserFiles,
    _dir: TempDir,
}

impl Credentials {
    pub(super) fn read(fixture: &Fixture<'_>, name: &str) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut secret = fixture.get(&format!("secret/{name}"))?;
        let data = &mut secret["data"];
        let ca = fixture.get(&format!("secret/{CLUSTER}-cluster-ca-cert"))?;
        data["ca.crt"] = ca["data"]["ca.crt"].clone();
        for (from, to) in [
            ("entity-operator.crt", "user.crt"),
            ("entity-operator.key", "user.key"),
            ("password", "sasl.password"),
        ] {
            if let Some(value) = data.get(from).cloned() {
                data[to] = value;
            }
        }
        let files = UserFiles::write(&secret, dir.path())?;
        if files.path("password").exists() {
            fs::write(files.path("sasl.mechanisms"), "SCRAM-SHA-512")?;
            fs::write(files.path("sasl.username"), name)?;
        }
        Ok(Self { files, _dir: dir })
    }

    /// Writes the config of a librdkafka client.
    fn config(&self, servers: &str, protocol: &str) -> Result<PathBuf> {
        fs::write(self.files.path("bootstrap.servers"), servers)?;
        fs::write(self.files.path("security.protocol"), protocol)?;
        self.files.kcat()
    }
}

/// `examples/kafka-streams` with mTLS. Its input comes through node ports without TLS, and a group
/// member with SCRAM reads its output.
pub(super) struct Clients {
    streams: ChildGuard,
    load: SteadyProducer,
    _credentials: [Credentials; 3],
}

impl Clients {
    pub(super) fn start(fixture: &Fixture<'_>) -> Result<Self> {
        let bootstrap = format!("{CLUSTER}-kafka-bootstrap.{}.svc", fixture.namespace);
        let counter = Credentials::read(fixture, "counter")?;
        let (dir, password) = (counter.files.dir().display(), counter.files.text("user.password")?);
        // By default, a connection attempt to a deleted pod outlasts Streams' transaction timeout.
        // Apache Kafka 4.3 then rejects the commit with a fatal error (KAFKA-20785).
        let properties = format!(
            "bootstrap.servers={bootstrap}:9093
socket.connection.setup.timeout.ms=2000
security.protocol=SSL
ssl.keystore.location={dir}/user.p12
ssl.keystore.password={password}
ssl.truststore.type=PEM
ssl.truststore.location={dir}/ca.crt
state.dir={dir}/state
statestore.cache.max.bytes=0
commit.interval.ms=500"
        );
        fs::write(counter.files.path("client.properties"), properties)?;
        let mut java = fixture.local_cluster.command_in_namespace("java");
        java.args(["-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]);
        java.arg(format!("-Djava.io.tmpdir={dir}")).arg("-jar");
        java.arg(example::build(&streams_example::PROJECT)?);
        let streams = ChildGuard(java.arg(counter.files.path("client.properties")).spawn()?);

        let service = fixture.get(&format!("service/{CLUSTER}-kafka-outside-bootstrap"))?;
        let nodes = list(fixture, "nodes")?;
        let node = text(&nodes[0], "/status/addresses/0/address");
        let outside = format!("{node}:{}", service["spec"]["ports"][0]["nodePort"]);
        let (writer, reader) =
            (Credentials::read(fixture, "clerk")?, Credentials::read(fixture, "clerk")?);
        let writing = writer.config(&outside, "SASL_PLAINTEXT")?;
        let reading = reader.config(&format!("{bootstrap}:9094"), "SASL_SSL")?;
        let python = fixture.local_cluster.command_in_namespace("python3");
        let load = SteadyProducer::counted(python, [&writing, &reading])?;
        let mut clients = Self { streams, load, _credentials: [counter, writer, reader] };
        clients.mark()?;
        Ok(clients)
    }

    /// Waits until every order so far is counted exactly once.
    pub(super) fn mark(&mut self) -> Result<Interval> {
        ensure!(self.streams.0.try_wait()?.is_none(), "the Streams application has exited");
        self.load.mark()
    }
}

/// Sends the last of the `sent` lines, and reads all of them.
pub(super) fn exchange_through_load_balancers(fixture: &Fixture<'_>, sent: &str) -> Result<()> {
    kcat_through_load_balancers(fixture, "-P", sent.lines().last().unwrap_or_default())?;
    let received = kcat_through_load_balancers(fixture, "-Cqe", "")?;
    ensure!(received.trim() == sent.trim(), "received {received:?} instead of {sent:?}");
    Ok(())
}

/// Waits until every broker's certificate has the address of the bootstrap load balancer.
pub(super) fn await_certificates(fixture: &Fixture<'_>, brokers: usize) -> Result<()> {
    let (address, clerk) = (bootstrap_address(fixture)?, Credentials::read(fixture, "clerk")?);
    let tls = tls_client_config(CertificateDer::from_pem_file(clerk.files.path("ca.crt"))?)?;
    for id in 0..brokers {
        fixture.kubernetes.until("the certificate has the bootstrap address", TIMEOUT, || {
            let pod = fixture.get(&format!("pod/{CLUSTER}-brokers-{id}"))?;
            let listener = format!("{}:9094", text(&pod, "/status/podIP"));
            Socket::connect_with_tls(&listener, &address, &tls).map(|_| true)
        })?;
    }
    Ok(())
}

fn bootstrap_address(fixture: &Fixture<'_>) -> Result<String> {
    let service = fixture.get(&format!("service/{CLUSTER}-kafka-external-bootstrap"))?;
    Ok(text(&service, "/status/loadBalancer/ingress/0/ip").to_owned())
}

fn kcat_through_load_balancers(fixture: &Fixture<'_>, mode: &str, input: &str) -> Result<String> {
    packages::ensure(&[("kcat", "kcat")])?;
    let address = bootstrap_address(fixture)?;
    let clerk = Credentials::read(fixture, "clerk")?;
    let mut kcat = fixture.local_cluster.command_in_namespace("kcat");
    kcat.arg("-F").arg(clerk.config(&format!("{address}:9094"), "SSL")?);
    kcat.args([mode, "-m", "60", "-t", "orders", "-p", "0"]);
    process::output_with_input(&mut kcat, input.as_bytes())
}
