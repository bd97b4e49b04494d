//! Compares authorization with Apache Kafka. Users with and without ACLs send the same request for
//! every API to both brokers, which must allow, deny and hide the same things. Overlapping ACLs are
//! compared too, with and without `allow.everyone.if.no.acl.found`.

mod acls;
mod case;
mod cases;
mod known_differences;
mod permission;
mod resources;
mod response;
mod server;
mod transactional;
mod users;

use std::path::Path;
use std::thread;

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::progress;
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;

use self::acls::SetResponses;
use self::case::Row;
use self::resources::ResourceIds;
use self::server::{ListenerType, Server};
use self::users::{NOBODY, User, Users};

/// Prefix of the placeholder recorded for a request that could not be sent.
const NOT_SENT: &str = "not sent";
/// Allows access to resources that have no ACL.
const OPEN: &str = "allow.everyone.if.no.acl.found=true";

/// The response to one user's request.
struct UserResponse {
    probe: Probe,
    /// The authorization-related parts of the response.
    summary: String,
}

/// Identifies a request. Both systems receive the requests in the same order.
#[derive(Clone, Copy)]
struct Probe {
    row: usize,
    side: ListenerType,
    user: User,
}

/// All responses of one system.
struct Responses {
    /// Responses to the matrix rows.
    rows: Vec<UserResponse>,
    /// Responses under each ACL set.
    acls: Vec<SetResponses>,
}

/// One result per system.
struct Both<T> {
    apache: T,
    barnabas: T,
}

/// Compares the responses of `binary` with Apache Kafka's. With `print`, prints them all.
///
/// # Errors
///
/// Fails if a broker does not start.
pub fn run(binary: &Path, print: bool) -> Result<Tally> {
    let rows = cases::all();
    let system = System::Barnabas(binary.to_owned());
    let server = progress::step("Apache Kafka starts", || start(&System::Apache, &rows))?;
    // Startup is CPU-bound and sequential requests are not, so start the open nodes meanwhile.
    let (closed, open) = thread::scope(|scope| {
        let open = scope.spawn(|| query_open(&system));
        (query_closed(server, &system, &rows), open.join())
    });
    let Both { apache, barnabas } = closed?;
    let open = open.map_err(|_| Failure::new("the thread querying the open nodes panicked"))??;
    let mut tally = Tally::default();
    for (index, row) in rows.iter().enumerate() {
        let is_of_row = |response: &&UserResponse| response.probe.row == index;
        let kafka: Vec<_> = apache.rows.iter().filter(is_of_row).collect();
        let mut mismatch: Vec<String> = check_permissions(row, &kafka).into_iter().collect();
        let pairs = kafka.into_iter().zip(barnabas.rows.iter().filter(is_of_row));
        mismatch.extend(pairs.filter_map(|(kafka, barnabas)| compare(row, kafka, barnabas, print)));
        tally.add(mismatch.first().map_or(Tally::ONE, |first| Tally::failure(first)));
    }
    tally.add(acls::compare("ACLs", &apache.acls, &barnabas.acls, print));
    tally.add(acls::compare(&format!("ACLs, {OPEN}"), &open.apache, &open.barnabas, print));
    if open.apache == apache.acls {
        let message = format!("{OPEN} has no effect on Apache Kafka");
        println!("{message}");
        tally.add(Tally::failure(&message));
    }
    Ok(tally)
}

/// Sends all requests to Apache Kafka, then to Barnabas.
fn query_closed(apache: Server, system: &System, rows: &[Row]) -> Result<Both<Responses>> {
    let responses =
        progress::step("querying Apache Kafka", || query_all(&System::Apache, &apache, rows))?;
    drop(apache);
    let barnabas =
        progress::step("querying Barnabas", || query_all(system, &start(system, rows)?, rows))?;
    Ok(Both { apache: responses, barnabas })
}

/// Tests the ACL sets on nodes configured with [`OPEN`].
fn query_open(system: &System) -> Result<Both<Vec<SetResponses>>> {
    let users: Vec<String> = acls::users().chain([NOBODY.to_owned()]).collect();
    let query = |system: &System| -> Result<Vec<SetResponses>> {
        let server = Server::start(system, &users, &format!("{OPEN}\n"))?;
        acls::query(&server).context(format!("{} with {OPEN}", system.name()))
    };
    Ok(Both { apache: query(&System::Apache)?, barnabas: query(system)? })
}

/// Starts a node with credentials for all test users.
fn start(system: &System, rows: &[Row]) -> Result<Server> {
    let users = Users::from_rows(rows).names();
    let names: Vec<String> = users.into_iter().chain(acls::users()).collect();
    Server::start(system, &names, "")
}

fn query_all(system: &System, server: &Server, rows: &[Row]) -> Result<Responses> {
    let users = Users::from_rows(rows);
    let ids = users::create_resources(server, &users).context(system.name())?;
    let mut responses = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        row.prepare(server).context(system.name())?;
        for side in row.sides() {
            for user in User::ALL {
                let probe = Probe { row: index, side: *side, user };
                let user = users.name(row, user);
                let summary = query(server, &ids, row, *side, user.as_deref());
                let summary = summary.unwrap_or_else(|error| format!("{NOT_SENT}: {error}"));
                responses.push(UserResponse { probe, summary });
            }
        }
    }
    if responses.iter().any(|response| response.summary.starts_with(NOT_SENT)) {
        println!("{}:\n{}", system.name(), server.log());
    }
    let acls = acls::query(server).context(system.name())?;
    Ok(Responses { rows: responses, acls })
}

fn query(
    server: &Server,
    ids: &ResourceIds,
    row: &Row,
    side: ListenerType,
    user: Option<&str>,
) -> Result<String> {
    row.query(&mut server.connect(side, user)?, ids)
}

/// Prints and returns an error if the row's permissions do not affect the response.
fn check_permissions(row: &Row, responses: &[&UserResponse]) -> Option<String> {
    let responses_to = |user| responses.iter().filter(move |response| response.probe.user == user);
    let has_no_effect = !row.permissions.is_empty()
        && responses_to(User::Authorized)
            .zip(responses_to(User::NoAcls))
            .all(|(one, other)| one.summary == other.summary);
    has_no_effect.then(|| {
        let Row { api, version, label: what, permissions, .. } = row;
        let mismatch =
            format!("{api} {version} {what}: {permissions:?} have no effect on Apache Kafka");
        println!("{mismatch}");
        mismatch
    })
}

/// Prints and returns a difference without a known reason.
fn compare(
    row: &Row,
    kafka: &UserResponse,
    barnabas: &UserResponse,
    print: bool,
) -> Option<String> {
    let Probe { side, user, .. } = kafka.probe;
    if !known_differences::is_comparable(row.api, side) {
        return None;
    }
    let expected = known_differences::expected(row.api, side, user, &kafka.summary);
    let is_equal = expected == barnabas.summary && !expected.starts_with(NOT_SENT);
    let mut responses = format!("{}\n  Apache Kafka  {}", name(row, kafka.probe), kafka.summary);
    if !is_equal {
        responses += &format!("\n  Barnabas      {}", barnabas.summary);
    }
    if print || !is_equal {
        println!("{responses}");
    }
    (!is_equal).then_some(responses)
}

fn name(row: &Row, probe: Probe) -> String {
    let Probe { side, user, .. } = probe;
    let what = if row.label.is_empty() { String::new() } else { format!(" ({})", row.label) };
    format!("{} {}{what}, {side:?}, {user:?}", row.api, row.version)
}
