//! Runs the health, lag, copy and verify commands under faults. None may claim what it could not
//! check.

mod fixture;

use std::path::Path;
use std::process::Output;
use std::thread;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::results::Tally;

use self::Expected::{Fails, FailsOrShows, Shows, Unhealthy};
use self::fixture::{Condition, Fixture};

/// The columns of [`TABLE`].
const CONDITIONS: [Condition; 5] = [
    Condition::Healthy,
    Condition::NoQuorum,
    Condition::BrokerDown,
    Condition::Denied,
    Condition::OpenTransaction,
];

const UNREACHABLE: Expected = Fails("127.0.0.1");
const NO_LEADER: Expected = Fails("leader");
const DENIED: Expected = Fails("AUTHORIZATION_FAILED");
const HIDDEN: Expected = Shows("ACLs hide");
const BLOCKED: Expected = Fails("open transaction");
const HAS_QUORUM: Expected = Shows(r#""role": "leader""#);
const UNCHECKED: Expected = Shows("the quorum was not checked");
const STATUS: [Expected; 5] = [
    HAS_QUORUM,
    Unhealthy("no active controller"),
    Unhealthy("without a leader"),
    UNCHECKED,
    HAS_QUORUM,
];
const NO_PROBLEMS: Expected = Shows(r#""problems": []"#);
const COPIED: &str = r#""versions": 1"#;
const READY: &str = r#""ready": true"#;

const TABLE: &[(&str, [Expected; 5])] = &[
    ("status", STATUS),
    ("status --wait 2", STATUS),
    (
        "report",
        [
            Shows("groups.json"),
            Shows("problems.txt"),
            Shows("problems.txt"),
            UNCHECKED,
            Shows("groups.json"),
        ],
    ),
    (
        "top topics",
        [
            Shows("orders"),
            UNREACHABLE,
            Shows("not counted"),
            Shows(r#""remoteBytes": 0"#),
            Shows("orders"),
        ],
    ),
    (
        "top groups",
        [Shows(r#""lag": 0"#), UNREACHABLE, Shows(r#""lag": null"#), HIDDEN, Shows(r#""lag": 2"#)],
    ),
    ("group list", [Shows("readers"), UNREACHABLE, Shows("readers"), HIDDEN, Shows("readers")]),
    (
        "group describe readers",
        [
            Shows(r#""readers", "lag": 0"#),
            UNREACHABLE,
            Shows(r#""readers", "lag": null"#),
            DENIED,
            Shows(r#""readers", "lag": 2"#),
        ],
    ),
    (
        "topic describe orders",
        [Shows(r#""end": 2"#), UNREACHABLE, Shows(r#""end": null"#), DENIED, Shows(r#""end": 4"#)],
    ),
    (
        "partition list",
        [
            Shows("orders"),
            Shows("incomplete"),
            Shows(r#""leader": null"#),
            Shows("incomplete"),
            Shows("orders"),
        ],
    ),
    ("consume orders --exit", [Shows("last-2"), UNREACHABLE, NO_LEADER, DENIED, BLOCKED]),
    (
        "topic copy orders copy --to-properties target",
        [Shows(r#""records": 6"#), UNREACHABLE, NO_LEADER, DENIED, BLOCKED],
    ),
    (
        "schema copy --from-properties source --properties target",
        [Shows(COPIED), FailsOrShows(COPIED), FailsOrShows(COPIED), Fails("ACLs"), Shows(COPIED)],
    ),
    (
        "schema preflight --from-properties source",
        [Shows(READY), FailsOrShows(COPIED), FailsOrShows(COPIED), Fails("ACLs"), Shows(READY)],
    ),
    (
        "mirror verify m --kubeconfig kube --source-properties source --target-properties target",
        [Shows("verified"), UNREACHABLE, NO_LEADER, Fails("ACLs"), Fails("transaction")],
    ),
    (
        "ui",
        [
            NO_PROBLEMS,
            Shows("no active controller"),
            Shows(r#""lag": null"#),
            Shows("ACLs may also hide"),
            Shows(r#""lag": 2"#),
        ],
    ),
    // These relay a status, which the mock keeps ready and unmeasured, like a stopped operator.
    ("why kafkamirror/m --kubeconfig kube", [Shows("the operator's last report"); 5]),
    ("connector describe m_source --kubeconfig kube", [Shows(r#""lag": null"#); 5]),
    // Only the bucket is read, and the claim ends at the backup's recovery point.
    ("backup verify BUCKET", [Shows("recovery point"); 5]),
];

/// An exit code, and text in the JSON output or on standard error. White space is ignored.
#[derive(Clone, Copy, Debug)]
enum Expected {
    /// Exits with 0.
    Shows(&'static str),
    /// Exits with 1 or 3.
    Fails(&'static str),
    /// Exits with 3.
    Unhealthy(&'static str),
    /// Depends on which broker led a partition. Success requires the text.
    FailsOrShows(&'static str),
}

/// Runs all cells concurrently, with one cluster per condition.
pub fn run(program: &Path, broker: &Path) -> Tally {
    let columns = concurrently(&CONDITIONS, |condition| {
        let fixture = Fixture::start(program, broker, *condition)?;
        let cli = &fixture.cli;
        Ok(concurrently(TABLE, |(line, _)| cli.output(line)))
    });
    let mut tally = Tally::default();
    for (index, (condition, column)) in CONDITIONS.iter().zip(columns).enumerate() {
        let outputs = tally.check(&format!("{condition:?}: setup"), || column);
        for ((line, row), output) in TABLE.iter().zip(outputs.unwrap_or_default()) {
            tally.check(&format!("{condition:?}: {line}"), || check(row[index], &output?));
        }
    }
    tally
}

fn concurrently<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(&T) -> Result<R> + Sync,
) -> Vec<Result<R>> {
    let work = &work;
    thread::scope(|scope| {
        let threads: Vec<_> = items.iter().map(|item| scope.spawn(move || work(item))).collect();
        threads
            .into_iter()
            .map(|it| it.join().unwrap_or_else(|_| Err(Failure::new("a thread panicked"))))
            .collect()
    })
}

fn check(expected: Expected, output: &Output) -> Result<()> {
    let compact = |text: &str| text.split_whitespace().collect::<String>();
    let stdout = compact(&String::from_utf8_lossy(&output.stdout));
    let printed = format!("{} {stdout}", String::from_utf8_lossy(&output.stderr));
    let is_met = match (expected, output.status.code()) {
        (Shows(text) | FailsOrShows(text), Some(0))
        | (Fails(text), Some(1 | 3))
        | (Unhealthy(text), Some(3)) => compact(&printed).contains(&compact(text)),
        (FailsOrShows(_), Some(1 | 3)) => true,
        _ => false,
    };
    ensure!(is_met, "expected {expected:?}, got {}: {printed}", output.status);
    Ok(())
}
