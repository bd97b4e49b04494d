//! Who may do what: the same request of every API, sent by users with and without rights to our
//! broker and to Apache Kafka. Both have to allow, refuse and hide the same. Then several ACLs
//! about one topic, which have to mean the same to both, also where everything is open that no ACL
//! names.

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

use self::acls::SetAnswers;
use self::case::Row;
use self::resources::Place;
use self::server::{Server, Side};
use self::users::{NOBODY, User, Users};

/// Begins the place of an answer to what could not be sent.
const NOT_ASKED: &str = "not asked";
/// Opens to everybody what no ACL names.
const OPEN: &str = "allow.everyone.if.no.acl.found=true";

/// The answer that one user got.
struct Answer {
    /// Who asked what, where.
    question: Question,
    /// What the answer says about rights.
    said: String,
}

/// Equal for both systems, which are asked in the same order.
#[derive(Clone, Copy)]
struct Question {
    row: usize,
    side: Side,
    user: User,
}

/// What a system answered.
struct Answers {
    /// To the requests of all rows.
    rows: Vec<Answer>,
    /// About the sets of ACLs.
    acls: Vec<SetAnswers>,
}

/// What both systems answered.
struct Both<T> {
    apache: T,
    ours: T,
}

/// Compares the answers of this binary with those of Apache Kafka, and prints all of them if asked
/// to.
///
/// # Errors
/// When a broker does not start.
pub fn run(binary: &Path, print: bool) -> Result<Tally> {
    let rows = cases::all();
    let system = System::Barnabas(binary.to_owned());
    let server = progress::step("Apache Kafka starts", || start(&System::Apache, &rows))?;
    // To start keeps all processors busy, to answer one request after the other does not. So the
    // open nodes start while the first one answers.
    let (closed, open) = thread::scope(|scope| {
        let open = scope.spawn(|| ask_open(&system));
        (ask_closed(server, &system, &rows), open.join())
    });
    let Both { apache, ours } = closed?;
    let open = open.map_err(|_| Failure::new("asking the open nodes has panicked"))??;
    let mut tally = Tally::default();
    for (index, row) in rows.iter().enumerate() {
        let is_of_row = |answer: &&Answer| answer.question.row == index;
        let theirs: Vec<_> = apache.rows.iter().filter(is_of_row).collect();
        let mut wrong: Vec<String> = check_rights(row, &theirs).into_iter().collect();
        let pairs = theirs.into_iter().zip(ours.rows.iter().filter(is_of_row));
        wrong.extend(pairs.filter_map(|(theirs, ours)| compare(row, theirs, ours, print)));
        tally.add(wrong.first().map_or(Tally::ONE, |first| Tally::failure(first)));
    }
    tally.add(acls::compare("ACLs", &apache.acls, &ours.acls, print));
    tally.add(acls::compare(&format!("ACLs, {OPEN}"), &open.apache, &open.ours, print));
    if open.apache == apache.acls {
        let idle = format!("{OPEN} opens nothing at Apache Kafka");
        println!("{idle}");
        tally.add(Tally::failure(&idle));
    }
    Ok(tally)
}

/// Asks the node of Apache Kafka everything, and then one of ours.
fn ask_closed(apache: Server, system: &System, rows: &[Row]) -> Result<Both<Answers>> {
    let answers =
        progress::step("Apache Kafka answers", || ask_all(&System::Apache, &apache, rows))?;
    drop(apache);
    let ours = progress::step("Barnabas answers", || ask_all(system, &start(system, rows)?, rows))?;
    Ok(Both { apache: answers, ours })
}

/// Asks nodes with [`OPEN`] about the sets of ACLs.
fn ask_open(system: &System) -> Result<Both<Vec<SetAnswers>>> {
    let users: Vec<String> = acls::users().chain([NOBODY.to_owned()]).collect();
    let ask = |system: &System| -> Result<Vec<SetAnswers>> {
        let server = Server::start(system, &users, &format!("{OPEN}\n"))?;
        acls::ask(&server).context(format!("{} with {OPEN}", system.name()))
    };
    Ok(Both { apache: ask(&System::Apache)?, ours: ask(system)? })
}

/// Starts a node that knows everybody who asks.
fn start(system: &System, rows: &[Row]) -> Result<Server> {
    let users = Users::of(rows).names();
    let names: Vec<String> = users.into_iter().chain(acls::users()).collect();
    Server::start(system, &names, "")
}

fn ask_all(system: &System, server: &Server, rows: &[Row]) -> Result<Answers> {
    let users = Users::of(rows);
    let place = users::fill(server, &users).context(system.name())?;
    let mut answers = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        row.prepare(server).context(system.name())?;
        for side in row.sides() {
            for user in User::ALL {
                let question = Question { row: index, side: *side, user };
                let user = users.name(row, user);
                let said = ask(server, &place, row, *side, user.as_deref());
                let said = said.unwrap_or_else(|error| format!("{NOT_ASKED}: {error}"));
                answers.push(Answer { question, said });
            }
        }
    }
    if answers.iter().any(|answer| answer.said.starts_with(NOT_ASKED)) {
        println!("{}:\n{}", system.name(), server.log());
    }
    let acls = acls::ask(server).context(system.name())?;
    Ok(Answers { rows: answers, acls })
}

fn ask(
    server: &Server,
    place: &Place,
    row: &Row,
    side: Side,
    user: Option<&str>,
) -> Result<String> {
    row.ask(&mut server.connect(side, user)?, place)
}

/// Prints and returns what is wrong with a row whose rights are none.
fn check_rights(row: &Row, answers: &[&Answer]) -> Option<String> {
    let answers_to = |user| answers.iter().filter(move |answer| answer.question.user == user);
    let is_idle = !row.rights.is_empty()
        && answers_to(User::Right)
            .zip(answers_to(User::Nobody))
            .all(|(one, other)| one.said == other.said);
    is_idle.then(|| {
        let Row { api, version, what, rights, .. } = row;
        let wrong = format!("{api} {version} {what}: {rights:?} open nothing at Apache Kafka");
        println!("{wrong}");
        wrong
    })
}

/// Prints and returns a difference without a known reason.
fn compare(row: &Row, theirs: &Answer, ours: &Answer, print: bool) -> Option<String> {
    let Question { side, user, .. } = theirs.question;
    if !known_differences::is_comparable(row.api, side) {
        return None;
    }
    let expected = known_differences::expected(row.api, side, user, &theirs.said);
    let is_equal = expected == ours.said && !expected.starts_with(NOT_ASKED);
    let mut answers = format!("{}\n  Apache Kafka  {}", name(row, theirs.question), theirs.said);
    if !is_equal {
        answers += &format!("\n  Barnabas      {}", ours.said);
    }
    if print || !is_equal {
        println!("{answers}");
    }
    (!is_equal).then_some(answers)
}

fn name(row: &Row, question: Question) -> String {
    let Question { side, user, .. } = question;
    let what = if row.what.is_empty() { String::new() } else { format!(" ({})", row.what) };
    format!("{} {}{what}, {side:?}, {user:?}", row.api, row.version)
}
