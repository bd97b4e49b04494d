//! `barnabas user revoke`, and the revocation of deleted users.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::{ClientError, PerBroker, retry};
use barnabas_metadata::connections::Credential;
use barnabas_metadata::revocation::Revocation;
use barnabas_wire::ErrorCode;
use clap::Args;
use futures::future::join;
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use crate::admin::acls;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::output::Report;
use crate::output::changes::Changes;
use crate::output::undo::quote;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The revocations that each broker enforces, by user.
type Enforced = PerBroker<BTreeMap<String, Revocation>>;

#[derive(Debug, Args)]
pub(crate) struct Revoke {
    /// Username.
    #[arg(value_name = "USER")]
    name: String,
    /// Wait this long for every broker to confirm. The revocation stays stored afterwards.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10s")]
    wait: Duration,
    /// Print the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(cluster: &Cluster, arguments: &Revoke) -> Result<Report> {
    let user = arguments.name.strip_prefix("User:").unwrap_or(&arguments.name);
    let users = [user.to_owned()];
    let mut changes = Changes::new("revoked", arguments.dry_run);
    // Concurrently, because a hung broker delays both.
    let (note, enforced) =
        join(reconnection_note(cluster, user), cluster.revocations(&users)).await;
    let next = next(&enforced?, user);
    let mut outcome = Ok(());
    if !arguments.dry_run {
        // A caller that revokes itself loses the connection, and with it the response.
        let revocations = [(user.to_owned(), next)];
        retry(ClientError::is_retriable, || cluster.store_revocations(&revocations)).await?;
        let poll = async || cluster.revocations(&users).await;
        outcome = confirm(poll, user, next, arguments.wait).await;
    }
    // An unknown name is revoked all the same, because it may have delegation tokens.
    let unknown = || format!("{user} has no password, ACL or connection: check the name");
    changes.record(
        user,
        outcome.and(note.as_ref().map(drop).ok_or_else(|| Error::NotFound(unknown()))),
    );
    note.into_iter().for_each(|note| changes.note(note));
    Ok(changes.report())
}

/// Revokes deleted users without waiting for the brokers, and returns a note if connections may
/// stay open.
pub(super) async fn after_deletion(cluster: &Cluster, users: &[String]) -> Result<Option<String>> {
    // Storing needs no response from every broker, and tells whether the cluster supports it.
    let enforced = cluster.revocations(users).await.unwrap_or_default();
    let all: Vec<_> = users.iter().map(|user| (user.clone(), next(&enforced, user))).collect();
    let retry = "run `barnabas user revoke` for each deleted user";
    match cluster.store_revocations(&all).await {
        Ok(()) => {
            let silent = enforced.iter().filter(|(_, result)| result.is_err());
            let ids: Vec<String> = silent.map(|(id, _)| id.to_string()).collect();
            Ok((!ids.is_empty()).then(|| {
                let ids = ids.join(" and broker ");
                format!("connections may stay open on broker {ids}. To check, {retry}")
            }))
        }
        Err(error) if is_unsupported(&error) => Ok(Some(
            "existing connections stay open: Apache Kafka and older releases of Barnabas cannot \
             close them"
                .to_owned(),
        )),
        Err(error) => {
            Err(Error::Failed(format!("failed to close existing connections: {error}\n{retry}")))
        }
    }
}

fn is_unsupported(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::UNSUPPORTED_VERSION)
}

/// The revocation that follows the highest known one. It rejects no certificate, because only the
/// operator can issue one with the new number.
fn next(enforced: &Enforced, user: &str) -> Revocation {
    let stored = enforced.values().flatten().filter_map(|it| it.get(user)).map(|it| it.number);
    let now_ms = Timestamp::now().as_millisecond();
    let number = Revocation::next_number(stored.max().unwrap_or(0), now_ms);
    Revocation { number, certificates: 0, expires_ms: 0 }
}

/// Polls until every registered broker enforces `revocation`.
async fn confirm(
    poll: impl AsyncFn() -> std::result::Result<Enforced, ClientError>,
    user: &str,
    revocation: Revocation,
    wait: Duration,
) -> Result<()> {
    let has_applied =
        |all: &BTreeMap<String, Revocation>| all.get(user).is_some_and(|it| it.covers(&revocation));
    await_brokers(poll, has_applied, wait).await.map_err(|causes| {
        Error::Failed(format!(
            "{user}: the revocation is stored but not confirmed, so connections may still be \
             open{causes}"
        ))
    })
}

/// Polls until every registered broker has applied a change. Otherwise returns the end of a
/// message, with a line for each broker that has not.
pub(super) async fn await_brokers<T>(
    poll: impl AsyncFn() -> std::result::Result<PerBroker<T>, ClientError>,
    has_applied: impl Fn(&T) -> bool,
    wait: Duration,
) -> std::result::Result<(), String> {
    let deadline = Instant::now() + wait;
    loop {
        let causes = match poll().await {
            Ok(enforced) if enforced.is_empty() => vec![ClientError::NoBrokers.to_string()],
            Ok(enforced) => unconfirmed(&enforced, &has_applied),
            Err(error) => vec![error.to_string()],
        };
        if causes.is_empty() {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let causes = causes.join("\n  ");
            return Err(format!(":\n  {causes}\nCheck these brokers, and run the command again."));
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn unconfirmed<T>(enforced: &PerBroker<T>, has_applied: impl Fn(&T) -> bool) -> Vec<String> {
    let lines = enforced.iter().filter_map(|(id, result)| match result {
        Ok(all) if has_applied(all) => None,
        Ok(_) => Some(format!("broker {id} has not applied it yet")),
        Err(error) => Some(format!("broker {id} cannot confirm it: {error}")),
    });
    lines.collect()
}

/// Explains which credential still lets the user's clients reconnect. `None` for an unknown name.
pub(super) async fn reconnection_note(cluster: &Cluster, user: &str) -> Option<String> {
    let stored = cluster.scram_credentials(&[user.to_owned()]).await;
    let has_password = stored.ok().map(|all| all.iter().any(|(_, it)| !it.is_empty()));
    let lists = cluster.connections(Some(user)).await.unwrap_or_default();
    let is_idle = lists.values().all(|list| list.as_ref().is_ok_and(|it| it.total == 0));
    if has_password == Some(false) && is_idle && acls::of_user(cluster, user).await.is_empty() {
        return None;
    }
    let connections = lists.into_values().flatten().flat_map(|list| list.connections);
    Some(note(user, has_password, connections.map(|it| it.credential)))
}

/// `has_password` is `None` if the caller may not describe users.
fn note(user: &str, has_password: Option<bool>, used: impl Iterator<Item = Credential>) -> String {
    let mut others = used.filter(|it| !matches!(it, Credential::Current | Credential::Outdated));
    let cause = if has_password == Some(false) {
        "has no SCRAM password"
    } else if others.next().is_some() {
        "has connections without a SCRAM password"
    } else {
        return format!(
            "clients with the current password can reconnect: if that one has leaked, run \
             `barnabas user password {}`, and revoke again",
            quote(user)
        );
    };
    format!(
        "{user} {cause}, so its clients can reconnect with their certificate, OAuth token or PLAIN \
         password. For a KafkaUser, raise spec.authentication.revoke. Otherwise, withdraw that \
         credential or run `barnabas user block`"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAIT: Duration = Duration::from_secs(10);

    fn at(number: i64) -> Revocation {
        Revocation { number, ..Revocation::default() }
    }

    /// A broker for each number, which is down if the number is negative.
    fn enforced(numbers: &[i64]) -> Enforced {
        let result = |&number: &i64| {
            (number >= 0)
                .then(|| [("app".to_owned(), at(number))].into())
                .ok_or(ClientError::TimedOut(WAIT))
        };
        (0..).zip(numbers.iter().map(result)).collect()
    }

    #[test]
    fn number_exceeds_that_of_every_broker() {
        let future = Timestamp::now().as_millisecond() * 2;
        assert_eq!(next(&enforced(&[1, future, -1]), "app"), at(future + 1));
    }

    #[tokio::test(start_paused = true)]
    async fn waits_for_a_lagging_broker() {
        let applied_at = Instant::now() + WAIT / 2;
        let poll = async || Ok(enforced(&[7, if Instant::now() < applied_at { 4 } else { 5 }]));
        confirm(poll, "app", at(5), WAIT).await.unwrap();
        assert!(Instant::now() >= applied_at);
    }

    #[tokio::test(start_paused = true)]
    async fn never_succeeds_without_every_broker() {
        let poll = async || Ok(enforced(&[5, 4, -1]));
        let error = confirm(poll, "app", at(5), WAIT).await.unwrap_err();
        let named = [0, 1, 2].map(|id| error.to_string().contains(&format!("broker {id}")));
        assert_eq!((named, error.exit_code()), ([false, true, true], 1));
        assert!(confirm(async || Ok(enforced(&[])), "app", at(5), WAIT).await.is_err());
        assert!(confirm(async || Err(ClientError::NoBrokers), "app", at(5), WAIT).await.is_err());
    }

    #[test]
    fn names_the_credential_that_still_works() {
        let text = |has_password, used: Credential| note("app", has_password, [used].into_iter());
        assert!(text(Some(true), Credential::Outdated).contains("`barnabas user password app`"));
        assert!(text(Some(false), Credential::Outdated).contains("has no SCRAM password"));
        let certificate = Credential::Certificate { expires_ms: 0 };
        assert!(text(Some(true), certificate).contains("reconnect with their certificate"));
    }
}
