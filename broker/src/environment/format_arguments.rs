//! `STORAGE_FORMAT_ARGS`: options of `kafka-storage.sh format` for an empty container.

use clap::Parser;

use crate::cli::{BootstrapArguments, VoterArguments};
use crate::error::StartError;

/// The options that the variable can have.
#[derive(Debug, Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
pub(super) struct FormatOptions {
    #[command(flatten)]
    pub(super) voters: VoterArguments,
    #[command(flatten)]
    pub(super) bootstrap: BootstrapArguments,
}

impl FormatOptions {
    /// Parses words that are separated by whitespace. Quotes around a word are removed.
    pub(super) fn from_variable(text: &str) -> Result<Self, StartError> {
        let words = unquoted(text.trim()).split_whitespace().map(unquoted);
        // A container always skips formatted directories.
        let words = words.filter(|word| !matches!(*word, "--ignore-formatted" | "-g"));
        // The full message of clap quotes arguments, which can be passwords.
        Self::try_parse_from(words).map_err(|error| StartError::FormatVariable(error.kind()))
    }
}

fn unquoted(text: &str) -> &str {
    let inner = |quote: char| {
        text.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.contains(quote))
    };
    inner('"').or_else(|| inner('\'')).unwrap_or(text)
}
