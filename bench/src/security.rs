//! The same loads with TLS, with SASL, and with many ACLs.

use std::time::{Duration, Instant};

use barnabas_security::sasl::{Mechanism, ScramMechanism};
use barnabas_testkit::clients::security;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{Access, Connection};
use barnabas_testkit::security_config::Secured;
use barnabas_testkit::system::System;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use tempfile::TempDir;

use crate::consume::{BULK, RECORDS};
use crate::load::{self, PARTITIONS, Route};
use crate::measure::{self, LARGE, PACED, Times};
use crate::measurements::{Figures, GB, as_f64, middle, name};
use crate::server::Server;

const TOPIC: &str = "large";
const USER: &str = "bench";
const PASSWORD: &str = "a password";
/// How long it may take until a new user is known.
const KNOWN_WITHIN: Duration = Duration::from_secs(10);

/// Both systems encrypt in the same way: as each does with this client by default.
pub(super) const CIPHER: [(&str, &str); 2] =
    [("ssl.enabled.protocols", "TLSv1.3"), ("ssl.cipher.suites", "TLS_AES_256_GCM_SHA384")];
/// The node itself is a user without authentication at its controller.
const AUTHORIZER: [(&str, &str); 2] =
    [("authorizer.class.name", security::AUTHORIZER), ("super.users", "User:ANONYMOUS;User:admin")];

const ACLS: usize = 10_000;
/// ACLs of one request.
const ACLS_AT_ONCE: usize = 1_000;
/// Users that have them, [`USER`] among them.
const ACL_USERS: usize = 100;
/// How long the loads with and without ACLs alternate, as a multiple of other measures.
const ACL_TIMES: u32 = 6;
/// How long each of them lasts: the shorter, the less the machine changes between the two.
const ACL_PASS: Duration = Duration::from_millis(200);
/// `ResourceType.TOPIC`, `PatternType.LITERAL`, `AclOperation.ALL` and `AclPermissionType.ALLOW`.
const ALLOW_ALL: [i8; 4] = [2, 3, 2, 3];

/// Throughput and CPU with TLS.
///
/// # Errors
/// When the broker cannot be started or fails under load.
pub(super) fn tls(system: &System, times: Times) -> Result<Figures> {
    let names = [name::TLS_PRODUCE_CPU, name::TLS_PRODUCE_PEAK, name::TLS_CONSUME_CPU];
    loads(&Listener::start(system, "SSL", &CIPHER)?, names, times)
}

/// The same with TLS and SCRAM.
///
/// # Errors
/// As [`tls`].
pub(super) fn scram(system: &System, times: Times) -> Result<Figures> {
    let names = [name::SASL_PRODUCE_CPU, name::SASL_PRODUCE_PEAK, name::SASL_CONSUME_CPU];
    loads(&Listener::start(system, "SASL_SSL", &CIPHER)?, names, times)
}

/// Throughput of a user with ACLs among many others, beside that of one who needs none.
///
/// # Errors
/// As [`tls`].
pub(super) fn acls(system: &System, times: Times) -> Result<Figures> {
    let without = Listener::start(system, "SASL_PLAINTEXT", &[])?;
    let with = Listener::start(system, "SASL_PLAINTEXT", &AUTHORIZER)?;
    create_acls(&mut with.admin()?)?;
    let speed = |listener: &Listener, time: Duration| {
        let begun = Instant::now();
        let batches = load::produce_at_will(&[listener.route()], TOPIC, PACED, 2, time)?;
        Ok::<_, barnabas_testkit::error::Failure>(as_f64(batches) / begun.elapsed().as_secs_f64())
    };
    for listener in [&without, &with] {
        measure::ready_topic(&mut listener.admin()?, TOPIC)?;
        speed(listener, times.warm_up)?;
    }
    let mut shares = Vec::new();
    let deadline = Instant::now() + ACL_TIMES * times.measure;
    while Instant::now() < deadline {
        // Who goes first alternates: what a machine gives changes within seconds.
        let (with, without) = if shares.len().is_multiple_of(2) {
            let with = speed(&with, ACL_PASS)?;
            (with, speed(&without, ACL_PASS)?)
        } else {
            let without = speed(&without, ACL_PASS)?;
            (speed(&with, ACL_PASS)?, without)
        };
        shares.push(100.0 * with / without);
    }
    Ok(Figures::from([(name::ACLS_PEAK, middle(&shares))]))
}

fn loads(listener: &Listener, names: [&'static str; 3], times: Times) -> Result<Figures> {
    let (server, route) = (&listener.server, listener.route());
    let routes = [route.clone()];
    let mut connection = listener.admin()?;
    measure::ready_topic(&mut connection, TOPIC)?;
    load::produce_at_will(&routes, TOPIC, LARGE, 2, times.warm_up)?;
    let produce = || load::produce_at_will(&routes, TOPIC, LARGE, 2, times.measure);
    let (batches, seconds, cpu) = measure::counted(server, produce)?;
    let produced = LARGE.bytes(batches);
    let [produce_cpu, produce_peak, consume_cpu] = names;
    let mut figures = Figures::from([
        (produce_cpu, cpu / (produced / GB)),
        (produce_peak, produced / 1e6 / seconds),
    ]);
    let mut records = RECORDS;
    for partition in 0..PARTITIONS {
        records = records.min(connection.end_offset(TOPIC, partition)?);
    }
    let consume = || load::consume(&route, TOPIC, 2, records, BULK);
    // A JVM compiles what it runs often.
    consume()?;
    let (bytes, _, cpu) = measure::counted(server, consume)?;
    figures.insert(consume_cpu, cpu / (as_f64(bytes) / GB));
    Ok(figures)
}

/// A broker with one listener for clients, and how they get in.
pub(super) struct Listener {
    pub(super) server: Server,
    admin: Access,
    user: Access,
    _certificates: TempDir,
}

impl Listener {
    /// Starts the broker.
    ///
    /// # Errors
    /// When it cannot be started or does not let its user in.
    pub(super) fn start(
        system: &System,
        protocol: &str,
        settings: &[(&str, &str)],
    ) -> Result<Self> {
        let certificates = TempDir::with_prefix("barnabas-e2e-")?;
        let secured = Secured::create(certificates.path(), PASSWORD)?;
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
            let mut connection = Connection::open_by(&address, &admin)?;
            connection.add_user(ScramMechanism::Sha512, USER, PASSWORD)?;
            let deadline = Instant::now() + KNOWN_WITHIN;
            while let Err(error) = Connection::open_by(&address, &user) {
                ensure!(Instant::now() < deadline, "{error}");
                std::thread::sleep(Duration::from_millis(100));
            }
        }
        Ok(Self { server, admin, user, _certificates: certificates })
    }

    fn admin(&self) -> Result<Connection> {
        Connection::open_by(&self.server.bootstrap(), &self.admin)
    }

    /// The way in for its user.
    pub(super) fn route(&self) -> Route {
        Route::alone(&self.server.bootstrap(), &self.user)
    }
}

/// Gives each of many users rights on topics of their own, and [`USER`] on the topic under load.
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
    for first in (0..ACLS).step_by(ACLS_AT_ONCE) {
        let creations = (first..first + ACLS_AT_ONCE).map(creation).collect();
        let response = admin.request(&CreateAclsRequest { creations }, 3)?;
        for result in response.results {
            ensure!(result.error_code == ErrorCode::NONE, "no ACL: {result:?}");
        }
    }
    Ok(())
}
