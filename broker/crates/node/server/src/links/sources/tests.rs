use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use super::credentials::DIR_CONFIG;
use super::*;

const OAUTH: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n\
    sasl.jaas.config=a.B required clientId=\"a\" clientSecret=\"hunter2\";\n\
    sasl.oauthbearer.token.endpoint.url=";

/// Records the dialed addresses, and opens no socket.
#[derive(Debug, Default)]
struct MockNetwork(Mutex<Vec<String>>);

impl Dialer for MockNetwork {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        self.0.lock().unwrap().push(format!("{host}:{port}"));
        Box::pin(async { Err(io::Error::other("mock network")) })
    }
}

struct Fixture {
    root: tempfile::TempDir,
    dir: PathBuf,
    network: Arc<MockNetwork>,
    sources: Sources,
}

impl Fixture {
    fn new(is_restricted: bool) -> Self {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("links");
        fs::create_dir(&dir).unwrap();
        let network = Arc::new(MockNetwork::default());
        let machine = Machine { dialer: network.clone(), ..Machine::real() };
        let key_store = ("listener.name.internal.ssl.keystore.location", dir.join("node.pem"));
        let settings = [(DIR_CONFIG, dir.clone()), key_store]
            .map(|(name, path)| (name.to_owned(), path.display().to_string()));
        let sources = Sources::with_settings(
            CredentialsDir::new(&BTreeMap::from(settings)),
            is_restricted,
            machine,
        );
        Self { root, dir, network, sources }
    }

    fn write(&self, text: &str) {
        fs::write(self.dir.join("old.properties"), text).unwrap();
    }

    async fn problem(&self, text: &str) -> String {
        self.write(text);
        let credentials = Some("old".to_owned());
        let definition = LinkDefinition { credentials, ..LinkDefinition::default() };
        let problem = self.sources.client(&definition).await.unwrap_err();
        assert_eq!(problem.reason, Reason::CredentialsInvalid);
        problem.message
    }

    fn dialed(&self) -> Vec<String> {
        self.network.0.lock().unwrap().clone()
    }
}

async fn dial_error(dialer: &CredentialsDialer, host: &str, port: u16) -> String {
    dialer.dial(host, port).await.map(drop).unwrap_err().to_string()
}

fn certificate() -> String {
    rcgen::generate_simple_self_signed(["source".to_owned()]).unwrap().cert.pem()
}

#[tokio::test]
async fn rejects_unusable_files_without_quoting_secrets() {
    let fixture = Fixture::new(false);
    let remote_http = format!("{OAUTH}http://issuer.invalid/?hunter2");
    let broken_pem = format!(
        "security.protocol=SSL\nssl.truststore.certificates=-----BEGIN A---- {} -----END A-----",
        "hunter2".repeat(10)
    );
    for (text, expected) in [
        ("", "security.protocol is missing"),
        ("SECURITY_PROTOCOL=SSL", "security.protocol is missing"),
        ("security.protocol=SSL ssl.key.password=hunter2", "invalid security.protocol"),
        ("security.protocol=SSL\nconfig.providers=file", "config.providers"),
        ("security.protocol=PLAINTEXT\nssl.keystore.key=hunter2", "has no TLS"),
        ("security.protocol=SSL\nsasl.jaas.config=a.B required;", "has no SASL"),
        ("sasl.jaas.config=a.B required password=a hunter2=;", "has no value"),
        ("sasl.jaas.config=a.B required \\ \n password=hunter2;", "line 1 has whitespace"),
        (remote_http.as_str(), "https://"),
        (broken_pem.as_str(), "not terminated"),
    ] {
        let message = fixture.problem(text).await;
        assert!(message.contains(expected) && !message.contains("hunter2"), "{message}");
    }
}

#[tokio::test]
async fn rejects_files_outside_directory() {
    let fixture = Fixture::new(false);
    let outside = fixture.root.path().join("links.pem");
    fs::write(&outside, certificate()).unwrap();
    symlink(&outside, fixture.dir.join("alias")).unwrap();
    for path in [outside.to_str().unwrap(), "../links.pem", "alias"] {
        let option = format!(" ssl.keystore.location=\"{path}\";");
        for text in [
            format!("security.protocol=SSL\nssl.truststore.location={path}"),
            format!("security.protocol=SSL\nssl.keystore.location={path}"),
            format!("{OAUTH}file://{path}"),
            format!("{OAUTH}https://issuer.invalid").replace(';', &option),
        ] {
            let message = fixture.problem(&text).await;
            assert!(message.contains("is not a file in"), "{message}");
        }
    }
}

#[tokio::test]
async fn rejects_key_store_of_node() {
    let fixture = Fixture::new(false);
    fs::write(fixture.dir.join("node.pem"), certificate()).unwrap();
    let message = fixture.problem("security.protocol=SSL\nssl.keystore.location=./node.pem").await;
    assert!(message.contains("this node's identity"), "{message}");
}

#[tokio::test]
async fn follows_rotation_of_mounted_secret() {
    let fixture = Fixture::new(false);
    let mount = |version: &str| {
        fs::create_dir(fixture.dir.join(version)).unwrap();
        fs::write(fixture.dir.join(version).join("ca.crt"), certificate()).unwrap();
        symlink(version, fixture.dir.join("..next")).unwrap();
        fs::rename(fixture.dir.join("..next"), fixture.dir.join("..data")).unwrap();
    };
    mount("..1");
    symlink("..data/ca.crt", fixture.dir.join("ca.crt")).unwrap();
    fixture.write("\u{feff}security.protocol = ssl \r\nssl.truststore.location=ca.crt \r\n");
    let dialer = fixture.sources.dialer("old");
    let (protocol, first) = dialer.load().await.unwrap();
    assert_eq!(protocol, SecurityProtocol::Ssl);
    assert!(Arc::ptr_eq(&first, &fixture.sources.dialer("old").load().await.unwrap().1));
    mount("..2");
    assert!(!Arc::ptr_eq(&first, &dialer.load().await.unwrap().1));
    fixture.write("");
    assert!(dial_error(&dialer, "source", 9092).await.contains("security.protocol is missing"));
    assert!(fixture.dialed().is_empty());
}

#[tokio::test]
async fn address_rules_cover_brokers_and_token_endpoint() {
    let fixture = Fixture::new(true);
    let dialer = fixture.sources.dialer("old");
    fixture.write("security.protocol=PLAINTEXT");
    assert!(dial_error(&dialer, "127.0.0.1", 9092).await.contains("not allowed"));
    assert!(dial_error(&dialer, "192.0.2.1", 9091).await.contains("not allowed"));
    assert_eq!(dial_error(&dialer, "192.0.2.1", 9092).await, "mock network");
    fixture.write(&format!("{OAUTH}http://127.0.0.1/token"));
    let error = dial_error(&dialer, "192.0.2.1", 9092).await;
    assert!(error.contains("OAuth token") && error.contains("not allowed"), "{error}");
    assert_eq!(fixture.dialed(), ["192.0.2.1:9092"]);
}

#[tokio::test(start_paused = true)]
async fn requests_tokens_only_while_in_use() {
    let fixture = Fixture::new(false);
    fixture.write(&format!("{OAUTH}http://localhost/token"));
    let dialer = fixture.sources.dialer("old");
    assert!(dial_error(&dialer, "source", 9092).await.contains("localhost/token: mock network"));
    tokio::time::sleep(Duration::from_secs(60)).await;
    let requests = fixture.dialed().len();
    assert!(requests > 1);
    drop(dialer);
    tokio::time::sleep(Duration::from_secs(60)).await;
    assert_eq!(fixture.dialed().len(), requests);
}
