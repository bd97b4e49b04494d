//! `barnabas connection`: the clients that are connected.

use barnabas_client::cluster::PerBroker;
use barnabas_metadata::connections::{Connection, ConnectionList, Credential};
use clap::{Args, Subcommand};
use futures::FutureExt;
use indicatif::HumanBytes;
use jiff::Timestamp;
use serde_json::json;

use crate::admin::brokers::partition;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::watch::Watch;
use crate::output::{Format, Report, Table};

const KEYS: &[&str] = &[
    "user",
    "clientId",
    "software",
    "address",
    "port",
    "broker",
    "listener",
    "mechanism",
    "credential",
    "expires",
    "ageSeconds",
    "idleSeconds",
    "requests",
    "bytesIn",
    "bytesOut",
];
const HEADINGS: &[&str] = &[
    "user",
    "clientId",
    "software",
    "address",
    "broker",
    "credential",
    "age",
    "idle",
    "in",
    "out",
    "mechanism",
    "listener",
    "port",
];
/// How many of [`HEADINGS`] appear without `--wide`.
const NARROW: usize = 10;

#[derive(Debug, Subcommand)]
pub(crate) enum ConnectionCommand {
    /// List connections, with their users, client libraries and credentials.
    ///
    /// You see your own connections and those of your tenant, or all with DescribeConfigs on the
    /// cluster. A credential is `outdated` if its password is no longer stored. Exits with 1 if a
    /// broker's connections are missing.
    List(List),
}

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Show only this user's connections.
    #[arg(value_name = "USER")]
    name: Option<String>,
    /// Also show the mechanism, the listener and the client's port.
    #[arg(long)]
    wide: bool,
    #[command(flatten)]
    watch: Watch,
}

pub(crate) async fn run(
    cluster: &Cluster,
    ConnectionCommand::List(list): &ConnectionCommand,
    output: Format,
) -> Result<Report> {
    let user = list.name.as_deref().map(|it| it.strip_prefix("User:").unwrap_or(it));
    let fetch = || async move { report(cluster.connections(user).await?, list.wide) }.boxed_local();
    list.watch.repeat(output, &fetch).await
}

fn report(results: PerBroker<ConnectionList>, is_wide: bool) -> Result<Report> {
    let (lists, missing) = partition(results)?;
    let mut rows: Vec<(i32, &Connection)> = Vec::new();
    for (broker, list) in &lists {
        rows.extend(list.connections.iter().map(|it| (*broker, it)));
    }
    rows.sort_by_key(|&(broker, it)| (&it.user, &it.client_id, it.address.ip(), broker));
    let text = readable(&rows).first_columns(if is_wide { HEADINGS.len() } else { NARROW });
    let text = Report::from_table("connections", text).render(Format::Table);
    let mut report = Report::from_table("connections", exact(&rows)).with_text(text);
    let total: usize = lists.values().map(|list| list.total).sum();
    if total > rows.len() {
        let shown = rows.len();
        report.warnings.push(format!("showing {shown} of {total} connections: specify a user"));
    } else if rows.is_empty() {
        let text = "no connections found among those that you may see";
        report.warnings.push(text.to_owned());
    }
    report.failures.extend(missing.into_iter().map(Error::Failed));
    Ok(report)
}

fn exact(rows: &[(i32, &Connection)]) -> Table {
    let mut table = Table::new(KEYS);
    for (broker, it) in rows {
        let (credential, expires) = describe(it.credential);
        table.push([
            json!(it.user),
            json!(it.client_id),
            json!(it.software),
            json!(it.address.ip()),
            json!(it.address.port()),
            json!(broker),
            json!(it.listener),
            json!(it.mechanism),
            json!(credential),
            json!(expires.map(|it| it.to_string())),
            json!(it.age_ms / 1000),
            json!(it.idle_ms / 1000),
            json!(it.traffic.requests),
            json!(it.traffic.bytes_in),
            json!(it.traffic.bytes_out),
        ]);
    }
    table
}

fn readable(rows: &[(i32, &Connection)]) -> Table {
    let mut table = Table::new(HEADINGS);
    for (broker, it) in rows {
        let credential = match describe(it.credential) {
            (_, Some(expires)) => format!("expires {}", expires.strftime("%F")),
            (name, None) => name.to_owned(),
        };
        table.push([
            json!(it.user),
            json!(it.client_id),
            json!(it.software),
            json!(it.address.ip()),
            json!(broker),
            json!(credential),
            json!(age(it.age_ms)),
            json!(age(it.idle_ms)),
            json!(HumanBytes(it.traffic.bytes_in).to_string()),
            json!(HumanBytes(it.traffic.bytes_out).to_string()),
            json!(it.mechanism),
            json!(it.listener),
            json!(it.address.port()),
        ]);
    }
    table
}

/// The state's name, and a certificate's expiry.
fn describe(credential: Credential) -> (&'static str, Option<Timestamp>) {
    match credential {
        Credential::None => ("none", None),
        Credential::Current => ("current", None),
        Credential::Outdated => ("outdated", None),
        Credential::Configured => ("configured", None),
        Credential::Token => ("token", None),
        Credential::Certificate { expires_ms } => {
            ("certificate", Timestamp::from_millisecond(expires_ms).ok())
        }
    }
}

/// Formats a duration in the largest unit of which it has at least two.
fn age(ms: u64) -> String {
    let seconds = ms / 1000;
    let units = [(86_400, 'd'), (3600, 'h'), (60, 'm')];
    let (size, unit) = units.into_iter().find(|(size, _)| seconds >= 2 * size).unwrap_or((1, 's'));
    format!("{}{unit}", seconds / size)
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::ClientError;
    use barnabas_metadata::connections::Traffic;
    use serde_json::Value;

    use super::*;

    fn list(user: &str, credential: Credential, total: usize) -> ConnectionList {
        let connection = Connection {
            user: user.to_owned(),
            client_id: "a\u{1b}[2J".to_owned(),
            software: "b\n1".to_owned(),
            address: ([10, 0, 0, 1], 4000).into(),
            listener: "SECURE".to_owned(),
            mechanism: "mTLS".to_owned(),
            credential,
            age_ms: 3 * 3_600_000,
            idle_ms: 119_999,
            traffic: Traffic { requests: 1, bytes_in: 2048, bytes_out: 5, time_us: 0 },
        };
        ConnectionList { connections: vec![connection], total }
    }

    fn results() -> PerBroker<ConnectionList> {
        let certificate = Credential::Certificate { expires_ms: 86_400_000 };
        [(0, Ok(list("z", certificate, 1))), (1, Ok(list("y", Credential::Outdated, 1)))].into()
    }

    #[test]
    fn sorts_by_user_and_escapes_what_clients_choose() {
        let narrow = report(results(), false).unwrap();
        assert!(narrow.warnings.is_empty() && narrow.failures.is_empty());
        let text = narrow.render(Format::Table);
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let expected = [
            "USER CLIENT-ID SOFTWARE ADDRESS BROKER CREDENTIAL AGE IDLE IN OUT",
            r"y a\u{1b}[2J b\n1 10.0.0.1 1 outdated 3h 119s 2.00 KiB 5 B",
            r"z a\u{1b}[2J b\n1 10.0.0.1 0 expires 1970-01-02 3h 119s 2.00 KiB 5 B",
        ];
        assert_eq!(text.lines().map(words).collect::<Vec<_>>(), expected);
        let wide = report(results(), true).unwrap().render(Format::Table);
        assert!(words(&wide).ends_with("5 B mTLS SECURE 4000"), "{wide}");
        let rows: Value = serde_json::from_str(&narrow.render(Format::Json)).unwrap();
        let found = ["clientId", "listener", "expires", "bytesIn"].map(|key| &rows[1][key]);
        assert_eq!(json!(found), json!(["a\u{1b}[2J", "SECURE", "1970-01-02T00:00:00Z", 2048]));
    }

    #[test]
    fn reports_incomplete_list() {
        let mut results = results();
        results.insert(2, Ok(list("x", Credential::Current, 8)));
        results.insert(3, Err(ClientError::NoBrokers));
        let report = report(results, false).unwrap();
        assert_eq!(report.render(Format::Name), "x\ny\nz\n");
        assert!(report.warnings[0].contains("3 of 10"), "{report:?}");
        assert!(report.failures[0].to_string().contains("broker 3"), "{report:?}");
    }
}
