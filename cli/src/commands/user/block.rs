//! `barnabas user block`, `throttle`, `unblock` and `blocks`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::cluster::{ClientError, PerBroker, retry};
use barnabas_metadata::block::{Block, THROTTLED_QUOTAS};
use clap::Args;
use serde_json::json;

use super::revoke::{await_brokers, reconnection_note};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::input::{assignment, rate};
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::{Report, Table};

/// The blocks that each broker has, by user.
type Enforced = PerBroker<BTreeMap<String, Option<Block>>>;

#[derive(Debug, Args)]
pub(crate) struct Blocked {
    /// Username in Kafka, as `connection list` prints it.
    #[arg(value_name = "USER")]
    name: String,
    /// Wait this long for every broker to confirm. The change stays stored afterwards.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10s")]
    wait: Duration,
    /// Validate the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Throttle {
    #[command(flatten)]
    pub user: Blocked,
    /// Limit per broker (repeatable): `producer_byte_rate`, `consumer_byte_rate` or
    /// `request_percentage`. Values accept units, such as `1Mi`.
    #[arg(long, required = true, value_name = "NAME=VALUE", value_parser = cap)]
    quota: Vec<(&'static str, u64)>,
}

impl Throttle {
    pub(super) fn block(&self) -> Block {
        Block::Throttle(self.quota.iter().copied().collect())
    }
}

/// Sets a block, or with `None` lifts it. `is_forced` accepts an unknown name.
pub(super) async fn set(
    cluster: &Cluster,
    arguments: &Blocked,
    block: Option<Block>,
    is_forced: bool,
) -> Result<Report> {
    let user = arguments.name.strip_prefix("User:").unwrap_or(&arguments.name);
    let (block, dry_run) = (block.as_ref(), arguments.dry_run);
    let store = |validate_only| {
        retry(ClientError::is_retriable, move || cluster.store_block(user, block, validate_only))
    };
    // The brokers' objections are more useful than "not found".
    Box::pin(store(true)).await?;
    let enforced = Box::pin(cluster.blocks(Some(user))).await?;
    let mut stored = enforced.values().flatten().filter_map(|it| it.get(user));
    let before = stored.next().map(|it| it.clone().unwrap_or(Block::Login));
    if before.is_none() && !is_forced {
        if block.is_none() && enforced.values().any(std::result::Result::is_ok) {
            let text = "is neither blocked nor throttled: see `barnabas user blocks`";
            return Err(Error::NotFound(format!("{user} {text}")));
        }
        if block.is_some() && Box::pin(reconnection_note(cluster, user)).await.is_none() {
            return Err(Error::NotFound(format!(
                "{user} has no password, ACL or connection: check the name with `barnabas \
                 connection list`, or add --force"
            )));
        }
    }
    let mut changes = Changes::new(block.map_or("unblocked", state), dry_run);
    if before == Some(Block::Login) && matches!(block, Some(Block::Throttle(_))) {
        changes.note(format!("the throttle replaces the block of {user}, which can then log in"));
    }
    let mut outcome = Ok(());
    if !dry_run {
        Box::pin(store(false)).await?;
        if before.as_ref() != block {
            changes.undo(undo(before.as_ref()).argument(user));
        }
        let poll = async || cluster.blocks(Some(user)).await;
        let has_applied = |all: &BTreeMap<String, Option<Block>>| has(all, user, block);
        let confirmed = Box::pin(await_brokers(poll, has_applied, arguments.wait)).await;
        outcome = confirmed.map_err(|causes| {
            Error::Failed(format!("{user}: the change is stored but not confirmed{causes}"))
        });
    }
    changes.record(user, outcome);
    Ok(changes.report())
}

pub(super) async fn list(cluster: &Cluster) -> Result<Report> {
    let mut enforced = Box::pin(cluster.blocks(None)).await?;
    if enforced.values().all(std::result::Result::is_err) {
        let first = enforced.pop_first().and_then(|(_, it)| it.err());
        return Err(first.unwrap_or(ClientError::NoBrokers).into());
    }
    Ok(listing(&enforced))
}

/// Fails if a broker does not enforce a listed block.
fn listing(enforced: &Enforced) -> Report {
    let users: BTreeSet<&String> = enforced.values().flatten().flat_map(BTreeMap::keys).collect();
    let mut table = Table::new(&["name", "state", "quotas", "unconfirmedBrokers"]);
    let mut is_confirmed = true;
    for user in users {
        let mut all = enforced.values().flatten();
        let block = all.find_map(|it| it.get(user)?.clone()).unwrap_or(Block::Login);
        let lacking = enforced
            .iter()
            .filter(|(_, it)| !it.as_ref().is_ok_and(|all| has(all, user, Some(&block))));
        let ids: Vec<i32> = lacking.map(|(id, _)| *id).collect();
        is_confirmed &= ids.is_empty();
        table.push([json!(user), json!(state(&block)), json!(caps(&block)), json!(ids)]);
    }
    let mut report = Report::from_table("blocks", table);
    for (id, result) in enforced {
        let error = result.as_ref().err();
        report.warnings.extend(error.map(|it| format!("broker {id} cannot confirm blocks: {it}")));
    }
    if !is_confirmed {
        let text = "some brokers may not enforce all blocks: check those that are listed";
        report.failures.push(Error::Unhealthy(text.to_owned()));
    }
    report
}

/// Whether a broker enforces `block`, or with `None` has none for the user.
fn has(all: &BTreeMap<String, Option<Block>>, user: &str, block: Option<&Block>) -> bool {
    all.get(user).map(Option::as_ref) == block.map(Some)
}

fn state(block: &Block) -> &'static str {
    if *block == Block::Login { "blocked" } else { "throttled" }
}

fn caps(block: &Block) -> Vec<String> {
    THROTTLED_QUOTAS
        .iter()
        .filter_map(|name| Some(format!("{name}={}", block.cap(name)?)))
        .collect()
}

fn undo(before: Option<&Block>) -> Undo {
    match before {
        None => Undo::new("user unblock"),
        Some(Block::Login) => Undo::new("user block"),
        Some(it) => {
            caps(it).iter().fold(Undo::new("user throttle"), |undo, cap| undo.option("quota", cap))
        }
    }
}

fn cap(text: &str) -> std::result::Result<(&'static str, u64), String> {
    let (name, value) = assignment::parse(text)?;
    let known = THROTTLED_QUOTAS.into_iter().find(|it| *it == name);
    let name = known.ok_or_else(|| format!("expected one of {}", THROTTLED_QUOTAS.join(", ")))?;
    let value = rate::parse(&value)?;
    if value.fract() != 0.0 {
        return Err("expected an integer".to_owned());
    }
    Ok((name, value as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_app(block: Option<Block>) -> BTreeMap<String, Option<Block>> {
        [("app".to_owned(), block)].into()
    }

    #[test]
    fn running_requests_confirm_neither_block_nor_its_end() {
        let brokers = [of_app(Some(Block::Login)), of_app(None), BTreeMap::new()];
        let confirms = |block| brokers.each_ref().map(|all| has(all, "app", block));
        assert_eq!(confirms(Some(&Block::Login)), [true, false, false]);
        assert_eq!(confirms(None), [false, false, true]);
    }

    #[test]
    fn listing_fails_unless_every_broker_enforces_every_block() {
        let mut enforced: Enforced = [(0, Ok(of_app(Some(Block::Login))))].into();
        assert!(listing(&enforced).failures.is_empty());
        enforced.extend([(1, Ok(BTreeMap::new())), (2, Err(ClientError::NoBrokers))]);
        let report = listing(&enforced);
        let row =
            json!({"name": "app", "state": "blocked", "quotas": [], "unconfirmedBrokers": [1, 2]});
        assert_eq!((report.value(), report.failures.len()), (json!([row]), 1));
    }

    #[test]
    fn parses_integer_caps_on_known_quotas() {
        assert_eq!(cap("producer_byte_rate=1Ki"), Ok(("producer_byte_rate", 1024)));
        for text in ["request_percentage=0.5", "consumer_byte_rate=0", "other=1"] {
            assert!(cap(text).is_err(), "{text}");
        }
    }
}
