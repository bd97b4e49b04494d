//! Sends canary passwords and tokens to a broker, and searches its responses and files for them.

mod tokens;

use std::fs;
use std::num::NonZeroU32;
use std::path::Path;

use barnabas_security::sasl::{Mechanism, ScramMechanism};
use barnabas_testkit::broker::Broker;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::results::Tally;
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use barnabas_wire::{ErrorCode, SecretBytes};

use tokens::Tokens;

/// PLAIN password, in the config and sent by the client.
const PLAIN: &str = "canary-plain-81c2";
/// SCRAM password.
const SCRAM: &str = "canary-scram-5d07";
/// An incorrect password.
const WRONG: &str = "canary-wrong-e94a";
/// Key password in the static config.
const KEY: &str = "canary-key-37bf";
/// Key password set dynamically.
const NEW_KEY: &str = "canary-newkey-0a6e";
/// Value of a rejected config change.
const REJECTED: &str = "canary-refused-c1d8";
/// Content of a file that a client sets as the key store.
const FILE: &str = "canary-file-92ee";
const ALL: [&str; 9] =
    [PLAIN, SCRAM, WRONG, KEY, NEW_KEY, REJECTED, FILE, tokens::KEY, tokens::CLIENT_SECRET];

const SHA_512: ScramMechanism = ScramMechanism::Sha512;
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).unwrap();
const PROTOCOL: &str = "SASL_SSL";
/// `ConfigResource.Type` of a broker.
const BROKER: i8 = 4;
/// Invalid config lines that contain a password.
const UNUSABLE: [&str; 3] = [
    "listener.name.plaintext.plain.sasl.jaas.config=a.B required password=canary-refused-c1d8 x;",
    "ssl.keystore.key=canary-refused-c1d8",
    "ssl.key.pasword=canary-refused-c1d8",
];

/// Supplies correct and incorrect passwords through every channel.
pub(super) fn run(binary: &Path, tally: &mut Tally) {
    tally.check("no password leaks", || check_running(binary));
    tally.check("no password leaks when startup fails", || check_failed_start(binary));
}

fn check_running(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let secured = SecurityConfig::create(dir.path(), PLAIN)?;
    let tokens = Tokens::create(dir.path())?;
    let mut lines = secured.lines(PROTOCOL);
    lines.extend(tokens.lines());
    lines.push(format!("ssl.key.password={KEY}"));
    let mut broker = Broker::start_at_trace(binary, dir.path(), &lines)?;
    let address = broker.bootstrap();
    let salted = SHA_512.salted_password(SCRAM, b"salt", ITERATIONS);
    let file = dir.path().join("private.txt");
    fs::write(&file, FILE)?;
    let mut responses = send_passwords(&secured, &address, &salted)?;
    // Both are invalid: the file is not a key store, and the key has no certificate.
    for (name, value) in [("location", &*file.display().to_string()), ("key", NEW_KEY)] {
        responses += &set_invalid(&secured, &address, name, value)?;
    }
    let (rejections, hmac) = tokens.exercise(&secured, &address)?;
    responses += &rejections;
    let token_secrets = tokens.secrets(&hmac);
    let token_secrets: Vec<&str> = token_secrets.iter().map(String::as_str).collect();
    let all = [ALL.as_slice(), token_secrets.as_slice()].concat();
    ensure_absent("a response", responses.as_bytes(), &all)?;
    ensure_absent("the metrics", &broker.metrics()?, &all)?;
    // Restart to replay the metadata log.
    broker.terminate()?;
    broker.restart()?;
    Connection::open_with(&address, &alice(&secured, SCRAM))?.brokers()?;
    broker.terminate()?;
    let log = fs::read(dir.path().join("broker.log"))?;
    let is_trace = String::from_utf8_lossy(&log).contains("TRACE");
    ensure!(is_trace, "the broker does not log at trace");
    ensure_absent("the log", &log, &all)?;
    let shown = format!("{salted:?}");
    ensure_absent("the log", &log, &[shown.trim_matches(['[', ']'])])?;
    // The key's password is in the metadata as it was set, as in Apache Kafka: nodes need it.
    search(&broker.data(), &|content, path| {
        let what = path.display().to_string();
        ensure!(!contains_bytes(content, &salted), "{what} has a salted password");
        ensure!(!contains_bytes(content, &hmac), "{what} has the HMAC of a token");
        ensure_absent(&what, content, &[PLAIN, SCRAM, WRONG, KEY, REJECTED, FILE])?;
        ensure_absent(&what, content, &[tokens::KEY, tokens::CLIENT_SECRET])?;
        ensure_absent(&what, content, &token_secrets)
    })
}

/// Sends requests that contain passwords and returns all responses as text.
fn send_passwords(secured: &SecurityConfig, address: &str, salted: &[u8]) -> Result<String> {
    let mut responses = String::new();
    let mut admin = Connection::open_with(address, &secured.admin(PROTOCOL))?;
    let credential = ScramCredentialUpsertion {
        name: "alice".to_owned(),
        mechanism: SHA_512.id(),
        iterations: i32::try_from(ITERATIONS.get())?,
        salt: SecretBytes(b"salt".as_slice().into()),
        salted_password: SecretBytes(salted.to_vec().into()),
    };
    let mut too_few = credential.clone();
    too_few.iterations = 1;
    for upsertion in [too_few, credential] {
        let upsertions = vec![upsertion];
        let request = AlterUserScramCredentialsRequest { deletions: Vec::new(), upsertions };
        responses += &format!("{:?}\n", admin.request(&request, 0)?);
    }
    responses +=
        &format!("{:?}\n", admin.request(&DescribeUserScramCredentialsRequest::default(), 0)?);
    Connection::open_with(address, &alice(secured, SCRAM))?.brokers()?;
    for mechanism in [Mechanism::Plain, Mechanism::Scram(SHA_512)] {
        // Users sometimes enter the password as the user name.
        for (user, password) in [(ADMIN, WRONG), ("alice", WRONG), (WRONG, SCRAM)] {
            responses += &rejection(address, &secured.access(PROTOCOL, mechanism, user, password))?;
        }
    }
    for (name, value, is_valid) in [
        ("listener.name.plaintext.ssl.key.password", NEW_KEY, true),
        ("sasl.jaas.config", REJECTED, false),
        ("ssl.key.pasword", REJECTED, false),
    ] {
        let response = admin.request(&alter(name, Some(value)), 1)?;
        let is_done = response.responses.iter().all(|it| it.error_code == ErrorCode::NONE);
        ensure!(is_done == is_valid, "{name}: expected accepted={is_valid}, got {response:?}");
        responses += &format!("{response:?}\n");
    }
    let resource = DescribeConfigsResource {
        resource_type: BROKER,
        resource_name: "1".to_owned(),
        configuration_keys: None,
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource],
        include_synonyms: true,
        include_documentation: true,
    };
    let configs = format!("{:?}", admin.request(&request, 4)?);
    ensure!(configs.contains("ssl.key.password"), "the configs are not described: {configs}");
    Ok(responses + &configs)
}

/// Returns the error of an authentication attempt that must fail.
fn rejection(address: &str, access: &ClientSecurity) -> Result<String> {
    match Connection::open_with(address, access) {
        Ok(_) => {
            Err(Failure::new(format!("authentication should have failed: {:?}", access.login)))
        }
        Err(rejection) => Ok(format!("{rejection}\n")),
    }
}

/// Sets a config of the key store, and deletes it again.
fn set_invalid(secured: &SecurityConfig, address: &str, name: &str, value: &str) -> Result<String> {
    let mut admin = Connection::open_with(address, &secured.admin(PROTOCOL))?;
    let name = format!("listener.name.plaintext.ssl.keystore.{name}");
    let mut responses = String::new();
    for value in [Some(value), None] {
        responses += &format!("{:?}\n", admin.request(&alter(&name, value), 1)?);
        // New connections must still work.
        Connection::open_with(address, &secured.admin(PROTOCOL))?.brokers()?;
    }
    Ok(responses)
}

fn alice(secured: &SecurityConfig, password: &str) -> ClientSecurity {
    secured.access(PROTOCOL, Mechanism::Scram(SHA_512), "alice", password)
}

/// Sets a config of the broker, or deletes it.
fn alter(name: &str, value: Option<&str>) -> IncrementalAlterConfigsRequest {
    let config = AlterableConfig {
        name: name.to_owned(),
        config_operation: i8::from(value.is_none()),
        value: value.map(str::to_owned),
    };
    let resource = AlterConfigsResource {
        resource_type: BROKER,
        resource_name: "1".to_owned(),
        configs: vec![config],
    };
    IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false }
}

fn check_failed_start(binary: &Path) -> Result<()> {
    for line in UNUSABLE {
        let dir = tempfile::tempdir()?;
        let mut lines = SecurityConfig::create(dir.path(), PLAIN)?.lines(PROTOCOL);
        lines.push(line.to_owned());
        let Err(failure) = Broker::start_at_trace(binary, dir.path(), &lines) else {
            return Err(Failure::new(format!("a broker starts with {line}")));
        };
        ensure_absent("the failure", failure.to_string().as_bytes(), &ALL)?;
        ensure_absent("the log", &fs::read(dir.path().join("broker.log"))?, &ALL)?;
    }
    Ok(())
}

/// Fails if `content` contains any of `secrets`.
fn ensure_absent(what: &str, content: &[u8], secrets: &[&str]) -> Result<()> {
    let text = String::from_utf8_lossy(content);
    for secret in secrets {
        ensure!(!text.contains(secret), "{what} has {secret}");
    }
    Ok(())
}

fn contains_bytes(content: &[u8], part: &[u8]) -> bool {
    content.windows(part.len()).any(|window| window == part)
}

/// Visits every file under a directory.
fn search(dir: &Path, visit: &dyn Fn(&[u8], &Path) -> Result<()>) -> Result<()> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            search(&path, visit)?;
        } else {
            visit(&fs::read(&path)?, &path)?;
        }
    }
    Ok(())
}
