//! `barnabas user`: manages SCRAM credentials, and locks users out.

mod block;
mod owner;
mod revoke;

use std::io::{self, BufRead};

use barnabas_metadata::block::Block;
use barnabas_runtime::machine;
use barnabas_security::sasl::{ITERATIONS_MIN, Mechanism, ScramMechanism, Secret, random_text};
use barnabas_wire::api::describe_user_scram_credentials::CredentialInfo;
use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;

use crate::admin::acls::{self, Acl};
use crate::admin::credentials::{delete_credential, list, set_credential};
use crate::admin::managed::Edit;
use crate::cluster::Cluster;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::manifest::{ManifestCluster, document};
use crate::output::changes::Changes;
use crate::output::undo::quote;
use crate::output::{Report, Table};
use crate::properties::settings::{Client, settings};
use crate::properties::{Properties, from_password};
use crate::text::print_note;

/// Printed when client settings are derived from a listener without SASL.
const NO_SASL: &str = "connected to a listener without SASL: replace the address in these \
     settings with the address of a SASL listener";

/// Printed with the settings of an OAuth client.
const NEEDS_CLIENT_SECRET: &str = "this user authenticates with an identity provider: make sure \
     that the client also has its client ID, client secret and token endpoint";

#[derive(Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// List SCRAM users.
    List,
    /// Create a user and print its client config.
    Create {
        #[command(flatten)]
        create: Password,
        /// Print a KafkaUser manifest instead of creating the user. Requires -c.
        #[arg(long, conflicts_with_all = ["dry_run", "password_stdin", "client"])]
        yaml: bool,
    },
    /// Print a client config, including credentials, from a KafkaUser or the properties file.
    Config {
        /// Username (default: the current user).
        user: Option<String>,
        /// Client library to print the config for.
        #[arg(long = "for", value_name = "CLIENT", value_enum, default_value_t)]
        client: Client,
    },
    /// Change a user's password and print the new client config.
    ///
    /// Existing connections stay open. To close them, run `barnabas user revoke` afterwards.
    Password(Password),
    /// Close a user's connections to a Barnabas cluster, and expire its delegation tokens.
    ///
    /// Clients can reconnect with any credential that is still valid, so change a leaked password
    /// first. For a KafkaUser, raise spec.authentication.revoke instead. Needs Alter on the
    /// cluster. Exits with 1 unless every registered broker confirms.
    Revoke(revoke::Revoke),
    /// Lock a user out of a Barnabas cluster until you unblock it.
    ///
    /// Closes its connections, expires its delegation tokens, and rejects all its credentials. The
    /// operator does not revert a block. Needs an authorizer, and Alter on the cluster. Exits with
    /// 1 unless every registered broker confirms. With --force, accepts a name that has no
    /// password, ACL or connection.
    Block(block::Blocked),
    /// Slow a user of a Barnabas cluster down until you unblock it.
    ///
    /// Applies to all its clients together, however high its quotas and its tenant's limits are.
    /// Replaces the user's earlier block or throttle, and otherwise works like `user block`.
    Throttle(block::Throttle),
    /// Lift a user's block or throttle.
    Unblock(block::Blocked),
    /// List the blocked and throttled users.
    ///
    /// Exits with 3 if a registered broker does not confirm one of them.
    Blocks,
    /// Show or change the tenant namespace that owns a user of a Barnabas cluster.
    ///
    /// An owner is stale if the user's password or ACLs have changed since it was set. A stale
    /// owner cannot adopt the user until you set it again.
    Owner(owner::Owner),
    /// Delete users and close their connections. Their ACLs and quotas remain.
    ///
    /// On Apache Kafka, connections stay open until they re-authenticate.
    Delete {
        /// Users to delete.
        #[arg(value_name = "USER", required = true)]
        users: Vec<String>,
        /// Print the users that would be deleted, without deleting them.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Password {
    /// Username.
    user: String,
    /// SCRAM mechanism.
    #[arg(long, value_enum, default_value_t)]
    mechanism: Scram,
    /// Read the password from stdin instead of generating and printing one.
    #[arg(long, conflicts_with = "client")]
    password_stdin: bool,
    /// Client library to print the config for.
    #[arg(long = "for", value_name = "CLIENT", value_enum, default_value_t)]
    client: Client,
    /// Print the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum Scram {
    #[value(name = "scram-sha-256")]
    Sha256,
    #[default]
    #[value(name = "scram-sha-512")]
    Sha512,
}

impl From<Scram> for ScramMechanism {
    fn from(scram: Scram) -> Self {
        match scram {
            Scram::Sha256 => Self::Sha256,
            Scram::Sha512 => Self::Sha512,
        }
    }
}

impl UserCommand {
    pub(crate) fn edits(&self) -> Vec<Edit> {
        match self {
            Self::Create { create: it, yaml: false } | Self::Password(it) => {
                vec![Edit::Password(it.user.clone())]
            }
            Self::Delete { users, .. } => users.iter().cloned().map(Edit::Password).collect(),
            _ => Vec::new(),
        }
    }
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    command: &UserCommand,
    is_forced: bool,
) -> Result<Report> {
    let cluster = async || connection.cluster().await;
    let set_block = async |user: &block::Blocked, new: Option<Block>| {
        Box::pin(block::set(&cluster().await?, user, new, is_forced)).await
    };
    match command {
        UserCommand::Block(it) => set_block(it, Some(Block::Login)).await,
        UserCommand::Throttle(it) => set_block(&it.user, Some(it.block())).await,
        UserCommand::Unblock(it) => set_block(it, None).await,
        UserCommand::Blocks => block::list(&cluster().await?).await,
        UserCommand::List => list(&cluster().await?).await,
        UserCommand::Owner(it) => Box::pin(owner::run(&cluster().await?, it)).await,
        UserCommand::Revoke(it) => Box::pin(revoke::run(&cluster().await?, it)).await,
        UserCommand::Config { user, client } => {
            let configs = connection.settings(user.as_deref()).await?;
            let text = settings(*client, &configs)?;
            if configs.uses_identity_provider() {
                print_note(NEEDS_CLIENT_SECRET);
            }
            Ok(Report::default().with_text(text))
        }
        UserCommand::Create { create, yaml: true } => {
            create.manifest(connection.manifest_cluster()?)
        }
        UserCommand::Create { create, .. } => {
            let (cluster, configs) = connection.cluster_with_configs(&[]).await?;
            if !credentials(&cluster, &create.user).await?.is_empty() {
                let text =
                    "user already exists: use `barnabas user password` to change the password";
                return Err(Error::Failed(format!("{}: {text}", create.user)));
            }
            let inherited = inherited_note(&acls::of_user(&cluster, &create.user).await);
            let mut report = set_password(&cluster, &configs, create, &[], "created").await?;
            report.warnings.extend(inherited);
            Ok(report)
        }
        UserCommand::Password(password) => {
            let (cluster, configs) = connection.cluster_with_configs(&[]).await?;
            let old = credentials(&cluster, &password.user).await?;
            if old.is_empty() {
                return Err(not_found(&password.user));
            }
            set_password(&cluster, &configs, password, &old, "changed").await
        }
        UserCommand::Delete { users, dry_run } => {
            Ok(Box::pin(delete_all(&cluster().await?, users, *dry_run)).await)
        }
    }
}

impl Password {
    /// Renders a KafkaUser manifest. The operator generates the password.
    fn manifest(&self, cluster: ManifestCluster<'_>) -> Result<Report> {
        let mechanism = ScramMechanism::from(self.mechanism).name().to_ascii_lowercase();
        let spec = json!({"authentication": {"type": mechanism}});
        let text = document(cluster, "KafkaUser", "userName", &self.user, spec)?;
        Ok(Report::default().with_text(text))
    }
}

fn inherited_note(acls: &[Acl]) -> Option<String> {
    let principal = quote(&acls.first()?.principal);
    Some(format!(
        "this name already has ACLs, which apply to the new user: review them with `barnabas acl \
         list {principal}`"
    ))
}

fn remaining_note(acls: &[Acl]) -> Option<String> {
    let principal = quote(&acls.first()?.principal);
    Some(if acls.iter().all(|it| it.is_deny) {
        format!("the user's Deny ACLs remain: see `barnabas acl list {principal}`")
    } else {
        format!(
            "the user's ACLs remain, and would apply to a new user of that name: delete the Allow \
             ACLs with `barnabas acl delete {principal} --all`"
        )
    })
}

fn not_found(user: &str) -> Error {
    Error::NotFound(format!("user {user} not found: use `barnabas user list` to list users"))
}

/// Returns a user's SCRAM credentials; empty if the user does not exist.
async fn credentials(cluster: &Cluster, user: &str) -> Result<Vec<CredentialInfo>> {
    let found = cluster.scram_credentials(&[user.to_owned()]).await.map_err(|it| it.about(user))?;
    Ok(found.into_iter().flat_map(|(_, credentials)| credentials).collect())
}

/// Sets a password and deletes the user's credentials for other mechanisms.
async fn set_password(
    cluster: &Cluster,
    connection: &Properties,
    arguments: &Password,
    old: &[CredentialInfo],
    done: &'static str,
) -> Result<Report> {
    let user = &arguments.user;
    let mut changes = Changes::new(done, arguments.dry_run);
    changes.record(user, Ok(()));
    if arguments.dry_run {
        return Ok(changes.report());
    }
    let password = if arguments.password_stdin {
        read_password(&mut io::stdin().lock())?
    } else {
        Secret::new(random_text(&machine::random::<[u8; 32]>()))
    };
    let mechanism = ScramMechanism::from(arguments.mechanism);
    // Render first, so that a username that the client cannot use fails before any change.
    let login = from_password(Mechanism::Scram(mechanism), user, &password);
    let configs = connection.with_login(login)?;
    let text =
        if arguments.password_stdin { None } else { Some(settings(arguments.client, &configs)?) };
    set_credential(cluster, user, mechanism, &password, ITERATIONS_MIN).await?;
    let mut report = if let Some(text) = text {
        if !connection.protocol()?.has_sasl() {
            print_note(NO_SASL);
        }
        let mut table = Table::new(&["name", "mechanism", "password"]);
        table.push([json!(user), json!(mechanism.name()), json!(password.reveal())]);
        Report::from_table("users", table).with_text(text)
    } else {
        // Do not echo a user-supplied password to the terminal or logs.
        changes.report()
    };
    for info in other_credentials(mechanism, old) {
        if let Err(error) = delete_credential(cluster, user, info.mechanism).await {
            let text = "the new password is set, but the old password is still valid for another \
                 mechanism";
            report.failures.push(Error::Failed(format!("{text}: {error}")));
        }
    }
    Ok(report)
}

/// Returns the credentials for other mechanisms, which would still accept the old password.
fn other_credentials(
    mechanism: ScramMechanism,
    old: &[CredentialInfo],
) -> impl Iterator<Item = &CredentialInfo> {
    old.iter().filter(move |info| info.mechanism != mechanism.id())
}

/// Reads a password from the first line of `input`.
fn read_password(input: &mut impl BufRead) -> Result<Secret> {
    let mut line = String::new();
    let read = input.read_line(&mut line);
    read.map_err(|error| Error::Usage(format!("failed to read stdin: {error}")))?;
    let password = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(Error::Usage("no password provided on stdin".to_owned()));
    }
    Ok(Secret::new(password))
}

/// Revokes after deleting, so that no client can reconnect in between.
async fn delete_all(cluster: &Cluster, users: &[String], dry_run: bool) -> Report {
    let (mut changes, mut deleted) = (Changes::new("deleted", dry_run), Vec::new());
    for user in users {
        let outcome = delete(cluster, user, dry_run).await;
        if outcome.is_ok() && !dry_run {
            deleted.push(user.clone());
        }
        changes.record(user, outcome);
    }
    let mut report = changes.report();
    if !deleted.is_empty() {
        match revoke::after_deletion(cluster, &deleted).await {
            Ok(note) => report.warnings.extend(note),
            Err(error) => report.failures.push(error),
        }
    }
    for user in users {
        report.warnings.extend(remaining_note(&acls::of_user(cluster, user).await));
    }
    report
}

async fn delete(cluster: &Cluster, user: &str, dry_run: bool) -> Result<()> {
    let found = credentials(cluster, user).await?;
    if found.is_empty() {
        return Err(not_found(user));
    }
    if dry_run {
        return Ok(());
    }
    for info in found {
        delete_credential(cluster, user, info.mechanism).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_password_from_first_line() {
        assert!(read_password(&mut &b"a b \r\nmore"[..]).unwrap().is("a b "));
        assert!(read_password(&mut "\u{feff}a\r\n".as_bytes()).unwrap().is("a"));
        assert_eq!(read_password(&mut &b"\n"[..]).unwrap_err().exit_code(), 2);
    }

    #[test]
    fn suggests_deleting_acls_only_if_one_allows_access() {
        let allow = Acl::allowing_all("User:app", "topic:orders").unwrap();
        let acls = [Acl { is_deny: true, ..allow.clone() }, allow];
        assert!(remaining_note(&acls).unwrap().contains("acl delete User:app --all"));
        assert!(!remaining_note(&acls[..1]).unwrap().contains("acl delete"));
        assert_eq!((remaining_note(&[]), inherited_note(&[])), (None, None));
    }

    #[test]
    fn selects_credentials_of_other_mechanisms() {
        let old = [1, 2].map(|mechanism| CredentialInfo { mechanism, iterations: 4096 });
        let found: Vec<i8> =
            other_credentials(ScramMechanism::Sha512, &old).map(|info| info.mechanism).collect();
        assert_eq!(found, [1]);
    }
}
