//! `barnabas user owner`.

use clap::Args;
use serde_json::json;

use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::{Report, Table};

const NAMESPACE_BYTES_MAX: usize = 63;

#[derive(Debug, Args)]
pub(crate) struct Owner {
    /// Username, or `Group:oauth:PROVIDER:NAME` (default: all that have an owner).
    user: Option<String>,
    /// Let a KafkaUser of this namespace adopt, change and delete the user.
    #[arg(long, value_name = "NAMESPACE", requires = "user", value_parser = namespace)]
    set: Option<String>,
    /// Remove the owner.
    #[arg(long, requires = "user", conflicts_with = "set")]
    clear: bool,
    /// Print the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(cluster: &Cluster, arguments: &Owner) -> Result<Report> {
    let user = arguments.user.as_deref().map(|it| it.strip_prefix("User:").unwrap_or(it));
    let owners = cluster.user_owners(user.map(str::to_owned).as_slice()).await?;
    let Some(user) = user.filter(|_| arguments.clear || arguments.set.is_some()) else {
        let mut table = Table::new(&["name", "owner", "stale"]);
        for (name, it) in &owners {
            table.push([json!(name), json!(it.owner), json!(it.is_stale)]);
        }
        if user.is_some() && table.is_empty() {
            table.push([json!(user), json!(null), json!(null)]);
        }
        return Ok(Report::from_table("owners", table));
    };
    if !arguments.dry_run {
        cluster.set_user_owners(&[(user, arguments.set.as_deref())]).await?;
    }
    let mut changes = Changes::new("changed", arguments.dry_run);
    let undo = Undo::new("user owner").argument(user);
    match owners.get(user) {
        None => changes.undo(undo.flag("clear")),
        // Setting a stale owner again would let that namespace adopt the user.
        Some(old) if old.is_stale || namespace(&old.owner).is_err() => {
            changes.note(format!("the previous owner ({old}) cannot be restored"));
        }
        Some(old) => changes.undo(undo.option("set", &old.owner)),
    }
    changes.record(user, Ok(()));
    Ok(changes.report())
}

fn namespace(text: &str) -> std::result::Result<String, &'static str> {
    let is_legal = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    let is_valid = (1..=NAMESPACE_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_legal);
    is_valid.then(|| text.to_owned()).ok_or("expected a Kubernetes namespace, such as shop")
}
