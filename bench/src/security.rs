//! Benchmarks with TLS, SASL, and many ACLs.

use std::time::{Duration, Instant};

use barnabas_security::sasl::{Mechanism, ScramMechanism};
use barnabas_testkit::clients::security;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::security_config::SecurityConfig;
use barnabas_testkit::system::System;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use tempfile::TempDir;

use crate::consume::{BULK, RECORDS};
use crate::load::{self, PARTITIONS, Route};
use crate::measure::{self, Durations, LARGE, PACED};
use crate::measurements::{GB, Measurements, as_f64, median, name};
use crate::server::Server;

const TOPIC: &str = "large";
const USER: &str = "bench";
const PASSWORD: &str = "a password";
/// Timeout for a new user's credentials to take effect.
const CREDENTIAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Pins both systems to the protocol and cipher that each negotiates with this client by default.
pub(super) const CIPHER: [(&str, &str); 2] =
    [("ssl.enabled.protocols", "TLSv1.3"), ("ssl.cipher.suites", "TLS_AES_256_GCM_SHA384")];
/// The node connects to its controller unauthenticated, so ANONYMOUS is a super user.
const AUTHORIZER: [(&str, &str); 2] =
    [("authorizer.class.name", security::AUTHORIZER), ("super.users", "User:ANONYMOUS;User:admin")];

const ACLS: usize = 10_000;
const ACLS_PER_REQUEST: usize = 1_000;
/// The number of users with ACLs, including [`USER`].
const ACL_USERS: usize = 100;
/// Duration of the ACL benchmark, as a multiple of the normal measurement time.
const ACL_DURATION_FACTOR: u32 = 6;
/// Duration of one pass with or without ACLs. Short passes limit drift between the two.
const ACL_PASS: Duration = Duration::from_millis(200);
/// `ResourceType.TOPIC`, `PatternType.LITERAL`, `AclOperation.ALL` and `AclPermissionType.ALLOW`.
const ALLOW_ALL: [i8; 4] = [2, 3, 2, 3];

/// Throughput and CPU with TLS.
///
/// # Errors
///
/// Fails if the broker cannot be started or fails under load.
pub(super) fn tls(system: &System, durations: Durations) -> Result<Measurements> {
    let names = [name::TLS_PRODUCE_CPU, name::TLS_PRODUCE_PEAK, name::TLS_CONSUME_CPU];
    measure_throughput(&Listener::start(system, "SSL", &CIPHER)?, names, durations)
}

/// Throughput and CPU with TLS and SCRAM.
///
/// # Errors
///
/// See [`tls`].
pub(super) fn scram(system: &System, durations: Durations) -> Result<Measurements> {
    let names = [name::SASL_PRODUCE_CPU, name::SASL_PRODUCE_PEAK, name::SASL_CONSUME_CPU];
    measure_throughput(&Listener::start(system, "SASL_SSL", &CIPHER)?, names, durations)
}

/// Throughput with many ACLs, relative to a broker without an authorizer.
///
/// # Errors
///
/// See [`tls`].
pub(super) fn acls(system: &System, durations: Durations) -> Result<Measurements> {
    let without = Listener::start(system, "SASL_PLAINTEXT", &[])?;
    let with = Listener::start(system, "SASL_PLAINTEXT", &AUTHORIZER)?;
    create_acls(&mut with.admin()?)?;
    let speed = |listener: &Listener, time: Duration| {
        let started_at = Instant::now();
        let batches = load::produce_unthrottled(&[listener.route()], TOPIC, PACED, 2, time)?;
        Ok::<_, barnabas_testkit::error::Failure>(
            as_f64(batches) / started_at.elapsed().as_secs_f64(),
        )
    };
    for listener in [&without, &with] {
        measure::create_ready_topic(&mut listener.admin()?, TOPIC)?;
        speed(listener, durations.warm_up)?;
    }
    let mut shares = Vec::new();
    let deadline = Instant::now() + ACL_DURATION_FACTOR * durations.measure;
    while Instant::now() < deadline {
        // Alternate the order: machine performance drifts within seconds.
        let (with, without) = if shares.len().is_multiple_of(2) {
            let with = speed(&with, ACL_PASS)?;
            (with, speed(&without, ACL_PASS)?)
        } else {
            let without = speed(&without, ACL_PASS)?;
            (speed(&with, ACL_PASS)?, without)
        };
        shares.push(100.0 * with / without);
    }
    Ok(Measurements::from([(name::ACLS_PEAK, median(&shares))]))
}

fn measure_throughput(
    listener: &Listener,
    names: [&'static str; 3],
    durations: Durations,
) -> Result<Measurements> {
    let (server, route) = (&listener.server, listener.route());
    let routes = [route.clone()];
    let mut connection = listener.admin()?;
    measure::create_ready_topic(&mut connection, TOPIC)?;
    load::produce_unthrottled(&routes, TOPIC, LARGE, 2, durations.warm_up)?;
    let produce = || load::produce_unthrottled(&routes, TOPIC, LARGE, 2, durations.measure);
    let (batches, seconds, cpu) = measure::timed(server, produce)?;
    let produced = LARGE.bytes(batches);
    let [produce_cpu, produce_peak, consume_cpu] = names;
    let mut measurements = Measurements::from([
        (produce_cpu, cpu / (produced / GB)),
        (produce_peak, produced / 1e6 / seconds),
    ]);
    let mut records = RECORDS;
    for partition in 0..PARTITIONS {
        records = records.min(connection.end_offset(TOPIC, partition)?);
    }
    let consume = || load::consume(&route, TOPIC, 2, records, BULK);
    // JIT warm-up.
    consume()?;
    let (bytes, _, cpu) = measure::timed(server, consume)?;
    measurements.insert(consume_cpu, cpu / (as_f64(bytes) / GB));
    Ok(measurements)
}

/// A broker with one client listener, and credentials for it.
pub(super) struct Listener {
    pub(super) server: Server,
    admin: ClientSecurity,
    user: ClientSecurity,
    _certificates: TempDir,
}

impl Listener {
    /// Starts the broker.
    ///
    /// # Errors
    ///
    /// Fails if the broker cannot be started or the user cannot authenticate.
    pub(super) fn start(
        system: &System,
        protocol: &str,
        settings: &[(&str, &str)],
    ) -> Result<Self> {
        let certificates = TempDir::with_prefix("barnabas-e2e-")?;
        let secured = SecurityConfig::create(certificates.path(), PASSWORD)?;
        let properties = secured.properties(protocol);
        let mut all: Vec<(&str, &str)> =
            properties.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        all.extend(settings);
        let server = Server::start(system, &all)?;
        let sha_512 = Mechanism::Scram(ScramMechanism::Sha512);
        let user = secured.access(protocol, sha_512, USER, PASSWORD);
        let admin = secured.admin(protocol);
        if user.login.is_some() {
            let address = server.bootstrap();
            let mut connection = Connection::open_with(&address, &admin)?;
            connection.add_user(ScramMechanism::Sha512, USER, PASSWORD)?;
            let deadline = Instant::now() + CREDENTIAL_TIMEOUT;
            while let Err(error) = Connection::open_with(&address, &user) {
                ensure!(Instant::now() < deadline, "{error}");
                std::thread::sleep(Duration::from_millis(100));
            }
        }
        Ok(Self { server, admin, user, _certificates: certificates })
    }

    fn admin(&self) -> Result<Connection> {
        Connection::open_with(&self.server.bootstrap(), &self.admin)
    }

    /// A route with the benchmark user's credentials.
    pub(super) fn route(&self) -> Route {
        Route::single_broker(&self.server.bootstrap(), &self.user)
    }
}

/// Creates ACLs for many users on separate topics, and for [`USER`] on the benchmark topic.
fn create_acls(admin: &mut Connection) -> Result<()> {
    let [resource_type, resource_pattern_type, operation, permission_type] = ALLOW_ALL;
    let creation = |at: usize| {
        let (user, name) = match (at, at % ACL_USERS) {
            (0, _) => (USER.to_owned(), TOPIC.to_owned()),
            (_, 0) => (USER.to_owned(), format!("topic-{at}")),
            (_, other) => (format!("user-{other}"), format!("topic-{at}")),
        };
        AclCreation {
            resource_type,
            resource_name: name,
            resource_pattern_type,
            principal: format!("User:{user}"),
            host: "*".to_owned(),
            operation,
            permission_type,
        }
    };
    for first in (0..ACLS).step_by(ACLS_PER_REQUEST) {
        let creations = (first..first + ACLS_PER_REQUEST).map(creation).collect();
        let response = admin.request(&CreateAclsRequest { creations }, 3)?;
        for result in response.results {
            ensure!(result.error_code == ErrorCode::NONE, "failed to create an ACL: {result:?}");
        }
    }
    Ok(())
}
