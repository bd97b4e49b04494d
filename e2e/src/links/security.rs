//! A link for each authentication method. It copies nothing with wrong credentials, and recovers
//! without a restart once their file is replaced.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use barnabas_security::sasl::ScramMechanism;
use barnabas_testkit::broker::Broker;
use barnabas_testkit::clients::security::{AuthMethod, Security, check_log, password};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::results::Tally;
use tempfile::TempDir;

use super::target::Target;
use crate::identity_provider::Provider;

/// Links from a Barnabas broker with each method.
///
/// # Errors
///
/// Fails if a broker does not start.
pub fn run(cli: &Path, broker: &Path) -> Result<Tally> {
    let dir = TempDir::with_prefix("barnabas-link-")?;
    let source = Source::start(broker, dir.path())?;
    let credentials = source.security.dir().display().to_string();
    let configs = [("barnabas.link.credentials.dir", credentials.as_str())];
    let target = Target::start(cli, broker, &configs)?;
    let mut tally = Tally::default();
    for method in AuthMethod::ALL {
        tally.check(method.name(), || {
            copy(&source, &target, method).map_err(|error| target.explain(method.name(), &error))
        });
    }
    tally.check("no secret in the log", || {
        let node = target.cluster.node(0)?;
        let leaks = node.count_logged(|line| line.contains("CLIENT_SECRET"))?;
        ensure!(leaks == 0, "the OAuth client secret is in {leaks} lines");
        check_log(&node.log_path())
    });
    Ok(tally)
}

/// The link, its credentials and its topic are named after the method.
fn copy(source: &Source, target: &Target, method: AuthMethod) -> Result<()> {
    let (name, security) = (method.name(), &source.security);
    let mut producer = Connection::open(&source.broker.bootstrap())?;
    producer.create_topic(name, 1, &[])?;
    producer.produce(name, 0, kafka::batch(kafka::now_ms(), [name.as_bytes()]))?;
    let (port, reason) = match method {
        AuthMethod::Tls => (security.tls, "SourceUnreachable"),
        AuthMethod::Mtls => (security.mtls, "SourceUnreachable"),
        _ => (security.sasl, "CredentialsInvalid"),
    };
    let file = security.dir().join(format!("{name}.properties"));
    let [valid, wrong] = source.credentials(method);
    fs::write(&file, wrong)?;
    target.create(name, &format!("127.0.0.1:{port}"), &["--topic", name, "--credentials", name])?;
    target.await_problem(name, reason)?;
    let partitions = target.cluster.connect(0)?.partitions(name)?;
    ensure!(partitions.is_none(), "{name} was copied with wrong credentials");

    fs::write(&file, valid)?;
    target.await_end(name, 0, 1)?;
    let values = kafka::read_values(&mut target.cluster.connect(0)?, name, 0, 0, 1)?;
    ensure!(values == [name.as_bytes().to_vec()], "the copy has {values:?}");
    target.link(&["promote", name, "--wait", "2m"]).map(drop)
}

/// A broker with a listener for each method, and its identity provider.
struct Source {
    broker: Broker,
    security: Security,
    provider: Provider,
}

impl Source {
    fn start(binary: &Path, dir: &Path) -> Result<Self> {
        let security = Security::create(&dir.join("credentials"))?;
        let provider = Provider::start(Ipv4Addr::LOCALHOST)?;
        fs::write(security.dir().join("keys.json"), provider.keys())?;
        fs::copy(provider.ca_file(), security.dir().join("provider.crt"))?;
        let mut properties = security.properties();
        properties.extend([
            format!("sasl.oauthbearer.expected.issuer={}/realms/shop", provider.origin()),
            "sasl.oauthbearer.expected.audience=kafka-events".to_owned(),
            "allow.everyone.if.no.acl.found=true".to_owned(),
        ]);
        let properties: Vec<&str> = properties.iter().map(String::as_str).collect();
        let broker = Broker::start_on(security.plaintext, binary, dir, &properties)?;
        let mut admin = Connection::open(&broker.bootstrap())?;
        for (mechanism, method) in [
            (ScramMechanism::Sha256, AuthMethod::ScramSha256),
            (ScramMechanism::Sha512, AuthMethod::ScramSha512),
        ] {
            admin.add_user(mechanism, method.name(), &password(method))?;
        }
        Ok(Self { broker, security, provider })
    }

    /// Valid client properties, and those with another CA, no certificate or a wrong secret.
    fn credentials(&self, method: AuthMethod) -> [String; 2] {
        let tls = |protocol: &str, ca: &str| {
            format!(
                "security.protocol={protocol}\nssl.truststore.type=PEM\n\
                 ssl.truststore.location={ca}\n"
            )
        };
        // `login` ends with the name of the option that takes the secret.
        let sasl = |module: &str, login: &str, secret: &str| {
            ["", "-wrong"].map(|suffix| {
                format!(
                    "{}sasl.mechanism={}\nsasl.jaas.config=org.apache.kafka.common.security.\
                     {module}LoginModule required {login}=\"{secret}{suffix}\";\n",
                    tls("SASL_SSL", "ca.crt"),
                    method.name().to_uppercase()
                )
            })
        };
        let user = format!("username=\"{}\" password", method.name());
        match method {
            AuthMethod::Tls => [tls("SSL", "ca.crt"), tls("SSL", "provider.crt")],
            AuthMethod::Mtls => ["ssl.keystore.type=PEM\nssl.keystore.location=mtls.pem\n", ""]
                .map(|keystore| tls("SSL", "ca.crt") + keystore),
            AuthMethod::Plain => sasl("plain.Plain", &user, &password(method)),
            AuthMethod::ScramSha256 | AuthMethod::ScramSha512 => {
                sasl("scram.Scram", &user, &password(method))
            }
            AuthMethod::OauthBearer => {
                let client = "ssl.truststore.type=\"PEM\" ssl.truststore.location=\"provider.crt\" \
                              clientId=\"orders-app\" clientSecret";
                let origin = self.provider.origin();
                sasl("oauthbearer.OAuthBearer", client, "CLIENT_SECRET")
                    .map(|it| format!("{it}sasl.oauthbearer.token.endpoint.url={origin}/token\n"))
            }
        }
    }
}
