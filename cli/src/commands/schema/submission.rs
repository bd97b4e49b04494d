//! The schema that `register` and `check` submit.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use barnabas_registry_client::{Reference, RegistryClient, SchemaContent, Version};
use barnabas_schema::Format;
use clap::Args;

use super::file::interpret;
use crate::error::{Error, INVALID_SCHEMA, Result};
use crate::registry::{qualify, read_version, split_version};
use crate::text::decode_document;

const FILE_MAX: u64 = 16 << 20;
const REFERENCE_HINT: &str =
    "\nRegister each referenced schema first, then add --reference NAME=SUBJECT.";

#[derive(Debug, Default, Args)]
pub(crate) struct Submission {
    /// Subject, such as orders-value for the values of the topic orders.
    pub subject: String,
    /// Schema file, or - for stdin.
    pub file: PathBuf,
    /// Schema type: avro, protobuf or json (default: detected from the file).
    #[arg(long = "type", value_name = "TYPE")]
    pub format: Option<Format>,
    /// Referenced schema (repeatable). NAME is the Avro type name, Protobuf import path or JSON
    /// Schema $ref. The version defaults to the latest.
    #[arg(long = "reference", value_name = "NAME=SUBJECT[@VERSION]", value_parser = reference)]
    pub references: Vec<(String, String, Version)>,
    /// Normalize the schema, so that equivalent spellings get the same ID.
    #[arg(long)]
    pub normalize: bool,
}

impl Submission {
    /// Reads the file, and pins each reference to a version number.
    pub(super) async fn load(&self, client: &RegistryClient) -> Result<SchemaContent> {
        let bytes = read(&self.file).map_err(|error| self.invalid(error))?;
        let extension = self.file.extension().and_then(OsStr::to_str).unwrap_or_default();
        let content = decode_document(&bytes).and_then(|it| interpret(&it, extension, self.format));
        let mut content = content.map_err(|reason| self.invalid(reason))?;
        for (name, subject, version) in self.references.iter().cloned() {
            let target =
                read_version(client, &qualify(&self.subject, &subject), version, false).await?;
            content.references.retain(|it| it.name != name);
            content.references.push(Reference { name, subject, version: target.version });
        }
        Ok(content)
    }

    pub(super) fn invalid(&self, reason: impl std::fmt::Display) -> Error {
        let name = if self.file == Path::new("-") { Path::new("stdin") } else { &self.file };
        let reason = reason.to_string();
        let hint = if reason.contains("reference") { REFERENCE_HINT } else { "" };
        Error::Usage(format!("{}: {reason}{hint}", name.display()))
    }

    /// Names the file if the registry found the schema invalid.
    pub(super) fn explain(&self, error: Error) -> Error {
        match error {
            Error::Registry(it) if it.code() == Some(INVALID_SCHEMA) => self.invalid(it),
            other => other,
        }
    }
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    let input: Box<dyn Read> =
        if path == Path::new("-") { Box::new(io::stdin()) } else { Box::new(File::open(path)?) };
    let mut bytes = Vec::new();
    if input.take(FILE_MAX + 1).read_to_end(&mut bytes)? as u64 > FILE_MAX {
        return Err(io::Error::other(format!("the file exceeds {} MiB", FILE_MAX >> 20)));
    }
    Ok(bytes)
}

fn reference(text: &str) -> std::result::Result<(String, String, Version), &'static str> {
    let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, target) = parts.ok_or("expected NAME=SUBJECT or NAME=SUBJECT@VERSION")?;
    let (subject, version) = split_version(target);
    Ok((name.to_owned(), subject.to_owned(), version))
}
