//! Clients authenticate with tokens of an identity provider, configured as the manual shows.

use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, ClientSecurity, Connection};
use barnabas_testkit::{ensure, process};
use barnabas_wire::ErrorCode;
use serde_json::{Value, json};

use crate::docs::{DocTest, Page, Shell};
use crate::identity_provider::Provider;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};
use crate::scenario::user::User;

const CLUSTER: &str = "events";
const TOPIC: &str = "orders";
const USER: &str = "orders-app";
const SCRAM_USER: &str = "billing";
const CA_SECRET: &str = "keycloak-ca";
const PORT: u16 = 9095;
const PRODUCE_VERSION: i16 = 9;
/// The plaintext listener makes `ANONYMOUS` a super user, and `pods` mounts the brokers' token.
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: scram, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - {name: pods, port: 9094, tls: true, authentication: {type: service-account}}
";
const POOL: &str = "  - {name: brokers, storage: {size: 1Gi}}\n";

struct Oidc<'a> {
    fixture: &'a Fixture<'a>,
    page: Page,
    scram: User<'a>,
}

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster(LISTENERS))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    for topic in [TOPIC, "salaries"] {
        fixture.apply(&topic_manifest(CLUSTER, topic, "  partitions: 1\n"))?;
        fixture.await_ready(&format!("kafkatopic/{topic}"))?;
    }
    let scram = User::create(fixture, CLUSTER, SCRAM_USER, "scram-sha-512", TOPIC)?;
    let page = Page::open("docs/security/oidc.md", DocTest::Kubernetes)?;
    let oidc = Oidc { fixture, page, scram };
    let provider = Provider::start(fixture.local_cluster.slot().host())?;
    oidc.add_listener(&provider)?;
    fixture.apply(oidc.page.configuration("kind: KafkaUser")?)?;
    let user = User::load(fixture, USER)?;
    oidc.check_java_client(&provider, &user)?;
    oidc.check_cli()?;
    oidc.check_invalid_tokens(&provider)?;
    oidc.check_principals(&provider)?;
    ensure!(!provider.saw_broker_credentials(), "a broker sent credentials to the issuer");
    oidc.replace_provider(&provider)
}

fn cluster(listeners: &str) -> String {
    format!("{}  anonymousAccess: Full\n", cluster_with(CLUSTER, listeners, POOL))
}

impl Oidc<'_> {
    /// A misspelled CA Secret is reported without a change to the brokers.
    fn add_listener(&self, provider: &Provider) -> Result<()> {
        let fixture = self.fixture;
        let state = || -> Result<_> {
            let set = fixture.get(&format!("statefulset/{CLUSTER}-brokers"))?;
            Ok((set["spec"].clone(), fixture.pod_uid(CLUSTER)?))
        };
        let before = state()?;
        self.apply_listener(provider, "missing")?;
        let message = fixture.until_condition(
            CLUSTER,
            "Reconciling",
            "CertificateUnusable",
            READY_TIMEOUT,
        )?;
        ensure!(message.contains("Secret missing (OAuth issuer CA"), "{message}");
        self.create_ca_secret(provider, CA_SECRET)?;
        ensure!(state()? == before, "the brokers changed although the issuer's CA is missing");
        self.apply_listener(provider, CA_SECRET)?;
        fixture.await_reconciled(CLUSTER, READY_TIMEOUT).map(|_| ())
    }

    fn check_java_client(&self, provider: &Provider, user: &User<'_>) -> Result<()> {
        let ca_file = provider.ca_file().display().to_string();
        let shell = Shell::new(user.files.dir(), vec![("/etc/keycloak/ca.crt", ca_file)]);
        let credentials = self.page.configuration("client.secret")?;
        shell.write("sso.properties", &(user.files.text("client.properties")? + credentials))?;
        shell.install_kafka_tools_in(self.fixture.local_cluster)?;
        let url = user.files.text("sasl.oauthbearer.token.endpoint.url")?;
        let servers = user.files.text("bootstrap.servers")?;
        let options = format!("--bootstrap-server {servers} --command-config sso.properties");
        let topics = shell.run(&format!(
            "export JAVA_TOOL_OPTIONS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={url}
             echo from-java | kafka-console-producer.sh {options} --topic {TOPIC} >&2
             kafka-topics.sh {options} --list"
        ))?;
        ensure!(topics.trim() == TOPIC, "the Java client sees {topics:?}");
        let records = self.scram.receive(TOPIC)?;
        ensure!(records == "from-java\n", "the topic has {records:?}");
        let plaintext = servers.replace(&format!(":{PORT}"), ":9092");
        let quotas = shell.run(&format!(
            "kafka-configs.sh --bootstrap-server {plaintext} --describe --entity-type users"
        ))?;
        let is_limited = |line: &str| line.contains("oauth:keycloak:") && line.contains("1048576");
        ensure!(quotas.lines().any(is_limited), "the user has no quota: {quotas}");
        Ok(())
    }

    fn check_cli(&self) -> Result<()> {
        let run = |arguments: &[&str]| process::output(self.fixture.barnabas()?.args(arguments));
        let config = run(&["user", "config", USER, "--for", "librdkafka"])?;
        ensure!(config.contains("sasl.oauthbearer.method=oidc\n"), "{config}");
        let error = run(&["--user", USER, "topic", "list"]).err().context("--user succeeded")?;
        ensure!(error.to_string().contains("identity provider"), "{error}");
        Ok(())
    }

    fn check_invalid_tokens(&self, provider: &Provider) -> Result<()> {
        let now = kafka::now_ms() / 1000;
        for claims in [
            json!({"aud": "another-service"}),
            json!({"iss": format!("{}/realms/other", provider.origin())}),
            json!({"iat": now - 600, "exp": now - 300}),
            json!({"sub": null}),
        ] {
            self.expect_rejection(&provider.token(&claims)?).context(&claims)?;
        }
        let token = provider.token(&json!({"exp": kafka::now_ms() / 1000 + 5}))?;
        let mut session = self.connect(&token)?;
        session.brokers()?;
        self.until("the session ends with its token", || Ok(session.brokers().is_err()))
    }

    /// A claim gets exactly the ACLs of its KafkaUser, even if it equals another principal.
    fn check_principals(&self, provider: &Provider) -> Result<()> {
        let can_write = |subject: &str| self.can_write(&provider.token(&json!({"sub": subject}))?);
        for subject in ["CN=events-operator", "CN=events-node", "ANONYMOUS", SCRAM_USER, "*"] {
            ensure!(!can_write(subject)?, "a token for {subject} has access");
        }
        let mut user: Value = serde_yaml::from_str(self.page.configuration("kind: KafkaUser")?)?;
        for (name, subject) in [("a", "ana@example.com"), ("b", "Ab3@clients"), ("c", "auth0|123")]
        {
            user["metadata"]["name"] = json!(name);
            user["spec"]["userName"] = json!(subject);
            self.fixture.apply(&user.to_string())?;
            self.until(&format!("{subject} has access"), || can_write(subject))?;
        }
        self.fixture.kubectl(&["delete", "kafkauser", "c"])?;
        self.until("a deleted user loses access", || Ok(!can_write("auth0|123")?))
    }

    /// The broker restarts while it cannot fetch the new keys, then gets the new CA at runtime.
    fn replace_provider(&self, old: &Provider) -> Result<()> {
        let fixture = self.fixture;
        let new = Provider::start(fixture.local_cluster.slot().host())?;
        self.apply_listener(&new, CA_SECRET)?;
        fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        self.until("the SCRAM listener works", || self.scram.can_authenticate())?;
        let (token, pod) = (new.token(&Value::Null)?, fixture.pod_uid(CLUSTER)?);
        self.expect_rejection(&token).context("an issuer with an untrusted certificate")?;
        self.create_ca_secret(&new, "new-ca")?;
        self.apply_listener(&new, "new-ca")?;
        fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        fixture.refresh_files(CLUSTER)?;
        self.until("the new issuer is trusted", || self.can_write(&token))?;
        ensure!(fixture.pod_uid(CLUSTER)? == pod, "a new CA restarted the broker");
        self.expect_rejection(&old.token(&Value::Null)?).context("the previous issuer")?;
        self.until("the Secret has the new token URL", || {
            Ok(User::load(fixture, USER)?.files.text("client.properties")?.contains(&new.origin()))
        })
    }

    fn apply_listener(&self, provider: &Provider, ca_secret: &str) -> Result<()> {
        let listeners = self.page.configuration("jwksUrl")?.replace("  listeners:\n", LISTENERS);
        let listeners = listeners.replace("https://id.example.com", &provider.origin());
        self.fixture.apply(&cluster(&listeners.replace(CA_SECRET, ca_secret)))
    }

    fn create_ca_secret(&self, provider: &Provider, name: &str) -> Result<()> {
        let file = format!("--from-file={}", provider.ca_file().display());
        self.fixture.kubectl(&["create", "secret", "generic", name, &file]).map(|_| ())
    }

    fn connect(&self, token: &str) -> Result<Connection> {
        let pod = self.fixture.get(&format!("pod/{CLUSTER}-brokers-0"))?;
        let address = pod["status"]["podIP"].as_str().context("the broker has no address")?;
        let (mechanism, password) = (Mechanism::OauthBearer, Secret::new(token));
        let login = Some(SaslCredentials { mechanism, user: String::new(), password });
        let security = ClientSecurity { login, ..self.scram.files.access()? };
        let host = format!("{CLUSTER}-bootstrap");
        Connection::open_with_server_name(&format!("{address}:{PORT}"), &host, &security)
    }

    fn expect_rejection(&self, token: &str) -> Result<()> {
        let error = self.connect(token).err().context("the token was accepted")?;
        ensure!(error.to_string().contains("invalid_token"), "{error}");
        Ok(())
    }

    /// Whether the ACLs allow producing. Fails on any other error.
    fn can_write(&self, token: &str) -> Result<bool> {
        let batch = kafka::batch(kafka::now_ms(), [b"record".as_slice()]);
        let request = kafka::produce_request(TOPIC, 0, batch);
        let response = self.connect(token)?.request(&request, PRODUCE_VERSION)?;
        let error = kafka::acknowledged(&response).err();
        ensure!(error.is_none_or(|it| it == ErrorCode::TOPIC_AUTHORIZATION_FAILED), "{error:?}");
        Ok(error.is_none())
    }

    fn until(&self, what: &str, check: impl FnMut() -> Result<bool>) -> Result<()> {
        self.fixture.kubernetes.until(what, READY_TIMEOUT, check).map(|_| ())
    }
}
