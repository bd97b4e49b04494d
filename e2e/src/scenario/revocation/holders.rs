//! Third-party clients with a copy of a KafkaUser's Secret.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{clients, ensure, repository};

use crate::scenario::application::{Application, PROGRESS};
use crate::scenario::brokers::Broker;
use crate::scenario::context::Fixture;
use crate::scenario::user::User;

/// ApiVersions v0 without a client ID. The response repeats the correlation ID, `PING`.
const PING: &[u8] = b"\0\0\0\x0a\0\x12\0\0PING\xff\xff";

/// A producer and a consumer in each of Java, librdkafka and franz-go.
pub(super) struct Holders {
    /// Each with the text that it prints for acknowledged records.
    producers: [(&'static str, Application, &'static str); 2],
    consumers: [(&'static str, Application); 2],
    /// Both a producer and a consumer.
    franz: Application,
}

impl Holders {
    pub(super) fn start(
        fixture: &Fixture<'_>,
        user: &User<'_>,
        written: &str,
        read: &str,
    ) -> Result<Self> {
        let (libs, servers) = (clients::kafka_libs()?, user.files.text("bootstrap.servers")?);
        let java = |tool: &str, arguments: &str| {
            let mut java = fixture.local_cluster.command_in_namespace("java");
            java.args(["-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp"]).arg(libs.join("*"));
            java.arg(format!("org.apache.kafka.tools.{tool}")).args(arguments.split(' '));
            java.args(["--bootstrap-server", &servers, "--command-config"]);
            Application::start(java.arg(user.files.path("client.properties")))
        };
        let program = clients::franz_go(&repository().join("e2e/clients"))?;
        let settings = user.files.path("franz.conf");
        let text = fs::read_to_string(user.files.kcat()?)?;
        fs::write(&settings, text.replace("sasl.mechanisms=", "sasl.mechanism="))?;
        let mut franz =
            fixture.local_cluster.command_in_namespace(&program.get_program().to_string_lossy());
        franz.args(program.get_args()).arg("--hold").arg(settings).args([written, read]);

        let producer = format!("--topic {written} --throughput 20");
        let consumer = format!("--topic {read} --group {read}-java --from-beginning");
        let ship = format!("{written} ship 1 20");
        // kcat would exit when its connections close, without `-E`.
        let kcat = ["-C", "-E", "-u", "-q", "-o", "beginning", "-t", read];
        Ok(Self {
            producers: [
                ("Java", java("VerifiableProducer", &producer)?, "producer_send_success"),
                ("librdkafka", Application::workload(fixture, user, "", &ship)?, PROGRESS),
            ],
            consumers: [
                ("Java", java("consumer.ConsoleConsumer", &consumer)?),
                ("librdkafka", Application::start(user.kcat()?.args(kcat))?),
            ],
            franz: Application::start(&mut franz)?,
        })
    }

    /// Checks that every producer has written, and that every consumer has read `value`.
    pub(super) fn ensure_working(&self, value: &str) -> Result<()> {
        let producers = self.producers.iter().map(|(name, it, text)| (*name, it, *text));
        for (name, producer, text) in producers.chain([("franz-go", &self.franz, PROGRESS)]) {
            ensure!(producer.count(text)? > 0, "{name} has not produced");
        }
        for (name, consumer) in self.consumers() {
            ensure!(consumer.count(value)? > 0, "{name} has not consumed");
        }
        Ok(())
    }

    pub(super) fn ensure_unread(&self, value: &str) -> Result<()> {
        for (name, consumer) in self.consumers() {
            ensure!(consumer.count(value)? == 0, "{name} has read {value}");
        }
        Ok(())
    }

    fn consumers(&self) -> impl Iterator<Item = (&str, &Application)> {
        self.consumers.iter().map(|(name, it)| (*name, it)).chain([("franz-go", &self.franz)])
    }
}

/// TLS 1.2 and 1.3 sessions that `openssl s_client` can resume without the certificate.
pub(super) struct SavedSessions {
    address: String,
    dir: PathBuf,
}

impl SavedSessions {
    const VERSIONS: [&str; 2] = ["tls1_2", "tls1_3"];

    pub(super) fn save(brokers: &[Broker], user: &User<'_>) -> Result<Self> {
        packages::ensure(&[("openssl", "openssl")])?;
        let address = format!("{}:9094", brokers.first().context("no broker")?.address);
        let sessions = Self { address, dir: user.files.dir().to_owned() };
        fs::write(sessions.dir.join("ping"), PING)?;
        for version in Self::VERSIONS {
            let save = format!("-{version} -cert user.crt -key user.key -sess_out {version}");
            sessions.ping(&save)?;
            let printed = sessions.resume(version)?;
            let is_resumed = printed.contains("Reused,") && printed.contains("PING");
            ensure!(is_resumed, "openssl did not resume a {version} session: {printed}");
            // A broker may accept a ticket only once.
            sessions.ping(&save)?;
        }
        Ok(sessions)
    }

    pub(super) fn ensure_rejected(&self) -> Result<()> {
        for version in Self::VERSIONS {
            let printed = self.resume(version)?;
            let is_rejected = printed.contains("CONNECTED") && !printed.contains("PING");
            ensure!(is_rejected, "a saved {version} session is not rejected: {printed}");
        }
        Ok(())
    }

    fn resume(&self, version: &str) -> Result<String> {
        self.ping(&format!("-{version} -sess_in {version}"))
    }

    /// Sends [`PING`], and returns what openssl prints within two seconds.
    fn ping(&self, options: &str) -> Result<String> {
        let mut openssl = Command::new("timeout");
        openssl.args(["2", "openssl", "s_client", "-ign_eof", "-connect", &self.address]);
        openssl.args(options.split(' ')).current_dir(&self.dir);
        let output = openssl.stdin(File::open(self.dir.join("ping"))?).output()?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}
