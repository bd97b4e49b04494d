//! `barnabas schema`.

mod check;
mod config;
mod copy;
mod delete;
mod file;
mod inventory;
mod preflight;
mod read;
mod settings;
mod submission;

use barnabas_registry_client::RegistryClient;
use clap::Subcommand;

use crate::admin::managed::Edit;
use crate::error::Result;
use crate::output::Report;

#[derive(Debug, Subcommand)]
pub(crate) enum SchemaCommand {
    /// List subjects, or the versions of one subject.
    List(read::List),
    /// Print a schema.
    Get(read::Get),
    /// Register a schema, unless the subject already has it.
    Register(check::Register),
    /// Check that a schema is compatible with a subject.
    ///
    /// Exit codes: 0 compatible, 1 the check could not run, 2 invalid schema or arguments, 3
    /// incompatible, or the subject, version or a reference does not exist.
    Check(check::Check),
    /// Show or change the compatibility level.
    Config(settings::Config),
    /// Show or change the mode.
    Mode(settings::Mode),
    /// Delete a subject or one of its versions.
    Delete(delete::Delete),
    /// Copy all schemas from another registry, keeping their IDs and versions.
    ///
    /// Checks for conflicts before it writes. The destination is in IMPORT mode during the copy.
    /// Repeat the command to resume, or to copy new versions.
    Copy(copy::CopySchemas),
    /// Report what would behave differently if this registry replaced another one.
    ///
    /// Run it once this registry has the schemas, before you switch clients or take over the topic.
    /// It changes nothing. Exit codes: 0 no differences, 1 a check could not run, 2 invalid
    /// arguments, 3 differences.
    Preflight(preflight::Preflight),
}

impl SchemaCommand {
    pub(crate) fn edit(&self) -> Option<Edit> {
        match self {
            Self::Config(it) => it.edit(),
            Self::Delete(it) => it.edit(),
            _ => None,
        }
    }
}

pub(crate) async fn run(client: &RegistryClient, command: &SchemaCommand) -> Result<Report> {
    match command {
        SchemaCommand::List(list) => list.run(client).await,
        SchemaCommand::Get(get) => get.run(client).await,
        SchemaCommand::Register(register) => register.run(client).await,
        SchemaCommand::Check(check) => check.run(client).await,
        SchemaCommand::Config(config) => config.run(client).await,
        SchemaCommand::Mode(mode) => mode.run(client).await,
        SchemaCommand::Delete(delete) => delete.run(client).await,
        SchemaCommand::Copy(copy) => Box::pin(copy.run(client)).await,
        SchemaCommand::Preflight(preflight) => Box::pin(preflight.run(client)).await,
    }
}
