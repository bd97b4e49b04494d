//! `barnabas user`: users with a password, which the brokers keep (SCRAM).

use std::io::{self, BufRead};
use std::num::NonZeroU32;

use barnabas_runtime::machine;
use barnabas_security::sasl::{ITERATIONS_MIN, Mechanism, ScramMechanism, Secret, random_text};
use barnabas_wire::SecretBytes;
use barnabas_wire::api::alter_user_scram_credentials::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::describe_user_scram_credentials::{CredentialInfo, UserName};
use barnabas_wire::api::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};
use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;

use crate::changes::Changes;
use crate::cluster::Cluster;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Rejection, Result};
use crate::manifest::{Home, document};
use crate::output::{Report, Table};
use crate::properties::{Properties, of_password};
use crate::settings::{Client, settings};
use crate::text::remark;

/// What whoever connects without SASL has to know about a new password.
const NO_SASL: &str = "this connection is to a listener without SASL, where nobody logs in: the \
                       user needs a listener with SASL, so put its address into the settings";

#[derive(Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// Lists the users with a password.
    List,
    /// Creates a user, and prints what its clients need.
    Create {
        #[command(flatten)]
        create: Password,
        /// Creates nothing, but prints a KafkaUser for kubectl. -c names the KafkaCluster.
        #[arg(long, conflicts_with_all = ["dry_run", "password_stdin", "client"])]
        yaml: bool,
    },
    /// Prints what a client needs to connect, with its password: for a KafkaUser, or from the file
    /// that these options name.
    Config {
        /// The user; by default the one to connect as.
        user: Option<String>,
        /// The clients to print settings for.
        #[arg(long = "for", value_name = "CLIENT", value_enum, default_value_t)]
        client: Client,
    },
    /// Changes the password of a user, and prints what its clients need.
    Password(Password),
    /// Deletes users. Their connections last until they log in again.
    Delete {
        /// The users.
        #[arg(value_name = "USER", required = true)]
        users: Vec<String>,
        /// Only say what would be deleted.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Password {
    /// The user.
    user: String,
    /// How the password is proved.
    #[arg(long, value_enum, default_value_t)]
    mechanism: Scram,
    /// Reads the password from the standard input, instead of making one and printing it.
    #[arg(long, conflicts_with = "client")]
    password_stdin: bool,
    /// The clients to print settings for.
    #[arg(long = "for", value_name = "CLIENT", value_enum, default_value_t)]
    client: Client,
    /// Only say what would be changed.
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

pub(crate) async fn run(connection: &ConnectionArguments, command: &UserCommand) -> Result<Report> {
    let cluster = async || connection.cluster().await;
    match command {
        UserCommand::List => list(&cluster().await?).await,
        UserCommand::Config { user, client } => {
            let configs = connection.settings(user.as_deref()).await?;
            Ok(Report::default().saying(settings(*client, &configs)?))
        }
        UserCommand::Create { create, yaml: true } => create.manifest(connection.home()?),
        UserCommand::Create { create, .. } => {
            let (cluster, configs) = connection.cluster_with_configs().await?;
            if !credentials(&cluster, &create.user).await?.is_empty() {
                let text = "there is this user already: `barnabas user password` changes it";
                return Err(Error::Failed(format!("{}: {text}", create.user)));
            }
            set((&cluster, &configs), create, &[], "created").await
        }
        UserCommand::Password(password) => {
            let (cluster, configs) = connection.cluster_with_configs().await?;
            let old = credentials(&cluster, &password.user).await?;
            if old.is_empty() {
                return Err(absent(&password.user));
            }
            set((&cluster, &configs), password, &old, "changed").await
        }
        UserCommand::Delete { users, dry_run } => {
            let cluster = cluster().await?;
            let mut changes = Changes::new("deleted", *dry_run);
            for user in users {
                changes.note(user, delete(&cluster, user, *dry_run).await);
            }
            Ok(changes.report())
        }
    }
}

impl Password {
    /// The KafkaUser to apply. The operator makes its password.
    fn manifest(&self, home: Home<'_>) -> Result<Report> {
        let mechanism = ScramMechanism::from(self.mechanism).name().to_ascii_lowercase();
        let spec = json!({"authentication": {"type": mechanism}});
        let text = document(home, "KafkaUser", ("userName", &self.user), spec)?;
        Ok(Report::default().saying(text))
    }
}

fn absent(user: &str) -> Error {
    Error::NotFound(format!("there is no user {user}: `barnabas user list` shows them"))
}

async fn list(cluster: &Cluster) -> Result<Report> {
    let answer = cluster.admin(DescribeUserScramCredentialsRequest { users: None }).await?;
    Rejection::check("the users", answer.error_code, answer.error_message)?;
    let mut table = Table::new(&["name", "mechanisms"]);
    for user in answer.results {
        let mechanisms = user.credential_infos.iter();
        let mechanisms = mechanisms.filter_map(|info| ScramMechanism::from_id(info.mechanism));
        let mechanisms: Vec<&str> = mechanisms.map(ScramMechanism::name).collect();
        table.push([json!(user.user), json!(mechanisms)]);
    }
    Ok(Report::of("users", table))
}

/// What the brokers have of a user; nothing if there is none.
async fn credentials(cluster: &Cluster, user: &str) -> Result<Vec<CredentialInfo>> {
    let users = Some(vec![UserName { name: user.to_owned() }]);
    let answer = cluster.admin(DescribeUserScramCredentialsRequest { users }).await?;
    Rejection::check(user, answer.error_code, answer.error_message)?;
    let mut found = Vec::new();
    for result in answer.results {
        match Rejection::check(user, result.error_code, result.error_message) {
            Ok(()) => found.extend(result.credential_infos),
            Err(refusal) if refusal.is_not_found() => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Ok(found)
}

/// Sets a password. The cluster comes with the configs of the connection to it.
async fn set(
    (cluster, connection): (&Cluster, &Properties),
    asked: &Password,
    old: &[CredentialInfo],
    done: &'static str,
) -> Result<Report> {
    let user = &asked.user;
    let mut changes = Changes::new(done, asked.dry_run);
    changes.note(user, Ok(()));
    if asked.dry_run {
        return Ok(changes.report());
    }
    let password = if asked.password_stdin {
        typed(&mut io::stdin().lock())?
    } else {
        Secret::new(random_text(&machine::random::<[u8; 32]>()))
    };
    let mechanism = ScramMechanism::from(asked.mechanism);
    // Before anything is changed: not every client can have every name.
    let login = of_password(Mechanism::Scram(mechanism), user, &password);
    let configs = connection.with_login(login)?;
    let text = if asked.password_stdin { None } else { Some(settings(asked.client, &configs)?) };
    let upsertions = vec![credential(user, mechanism, &password)];
    let deletions = Vec::new();
    alter(cluster, user, AlterUserScramCredentialsRequest { deletions, upsertions }).await?;
    let mut report = if let Some(text) = text {
        if !connection.protocol()?.has_sasl() {
            remark(NO_SASL);
        }
        let mut table = Table::new(&["name", "mechanism", "password"]);
        table.push([json!(user), json!(mechanism.name()), json!(password.reveal())]);
        Report::of("users", table).saying(text)
    } else {
        // Whoever gave the password has it: logs and screens need not have it as well.
        changes.report()
    };
    for info in others(mechanism, old) {
        if let Err(error) = forget(cluster, user, info.mechanism).await {
            let text =
                "the new password is set, but the old one is still good with another mechanism";
            report.failures.push(Error::Failed(format!("{text}: {error}")));
        }
    }
    Ok(report)
}

/// The credentials with other mechanisms: the old password would still be good with them.
fn others(than: ScramMechanism, old: &[CredentialInfo]) -> impl Iterator<Item = &CredentialInfo> {
    old.iter().filter(move |info| info.mechanism != than.id())
}

/// Deletes one credential.
async fn forget(cluster: &Cluster, user: &str, mechanism: i8) -> Result<()> {
    let deletions = vec![ScramCredentialDeletion { name: user.to_owned(), mechanism }];
    let upsertions = Vec::new();
    alter(cluster, user, AlterUserScramCredentialsRequest { deletions, upsertions }).await
}

/// Changes one credential: a request with more of the same user is refused.
async fn alter(
    cluster: &Cluster,
    user: &str,
    request: AlterUserScramCredentialsRequest,
) -> Result<()> {
    for result in cluster.admin(request).await?.results {
        Rejection::check(user, result.error_code, result.error_message)?;
    }
    Ok(())
}

/// The brokers get a password only after so many steps that it cannot be read from what they keep.
fn credential(
    user: &str,
    mechanism: ScramMechanism,
    password: &Secret,
) -> ScramCredentialUpsertion {
    let salt = random_text(&machine::random::<[u8; 26]>()).into_bytes();
    let steps = NonZeroU32::new(ITERATIONS_MIN).unwrap_or(NonZeroU32::MIN);
    let salted = mechanism.salted_password(password.reveal(), &salt, steps);
    ScramCredentialUpsertion {
        name: user.to_owned(),
        mechanism: mechanism.id(),
        iterations: i32::try_from(ITERATIONS_MIN).unwrap_or(i32::MAX),
        salt: SecretBytes(salt.into()),
        salted_password: SecretBytes(salted.into()),
    }
}

/// The first line.
fn typed(input: &mut impl BufRead) -> Result<Secret> {
    let mut line = String::new();
    let read = input.read_line(&mut line);
    read.map_err(|error| Error::Usage(format!("the standard input: {error}")))?;
    let password = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(Error::Usage("the standard input has no password".to_owned()));
    }
    Ok(Secret::new(password))
}

async fn delete(cluster: &Cluster, user: &str, dry_run: bool) -> Result<()> {
    let found = credentials(cluster, user).await?;
    if found.is_empty() {
        return Err(absent(user));
    }
    if dry_run {
        return Ok(());
    }
    for info in found {
        forget(cluster, user, info.mechanism).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_one_line() {
        assert!(typed(&mut &b"a b \r\nmore"[..]).unwrap().is("a b "));
        assert!(typed(&mut "\u{feff}a\r\n".as_bytes()).unwrap().is("a"));
        assert_eq!(typed(&mut &b"\n"[..]).unwrap_err().exit_code(), 2);
    }

    #[test]
    fn a_new_password_leaves_no_old_one() {
        let old = [1, 2].map(|mechanism| CredentialInfo { mechanism, iterations: 4096 });
        let found: Vec<i8> =
            others(ScramMechanism::Sha512, &old).map(|info| info.mechanism).collect();
        assert_eq!(found, [1]);
    }
}
