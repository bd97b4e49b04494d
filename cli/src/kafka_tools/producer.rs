//! `kafka-console-producer.sh`.

use clap::Args;

use super::session::{Connection, auto_create, delegate, on_success};
use crate::error::{Error, Result};
use crate::input::assignment;
use crate::output::Report;

/// Prefixes of the client configs that would change what is stored.
const UNSUPPORTED: [&str; 4] =
    ["partitioner.class", "partitioner.ignore.keys", "interceptor.", "transactional."];

#[derive(Debug, Args)]
pub(super) struct Producer {
    #[command(flatten)]
    connection: Connection,
    /// Topic to produce to.
    #[arg(long)]
    topic: String,
    /// Set parse.key, key.separator, parse.headers, headers.delimiter, headers.key.separator or a
    /// literal headers.separator (repeatable).
    #[arg(long, visible_alias = "reader-property", value_name = "NAME=VALUE")]
    #[arg(value_parser = assignment::parse)]
    property: Vec<(String, String)>,
    /// Set a client config (repeatable). Tuning settings are ignored.
    #[arg(long, visible_alias = "command-property", value_name = "NAME=VALUE")]
    #[arg(value_parser = assignment::parse)]
    producer_property: Vec<(String, String)>,
    /// Compression codec: none, gzip (if no value is given), snappy, lz4 or zstd.
    #[arg(long, value_name = "CODEC", num_args = 0..=1, default_missing_value = "gzip")]
    compression_codec: Option<String>,
    /// Ignored: all in-sync replicas acknowledge each record.
    #[arg(long = "request-required-acks", value_name = "ACKS", allow_negative_numbers = true)]
    #[arg(value_parser = ["0", "1", "-1", "all"])]
    _acks: Option<String>,
    /// Ignored: records are sent as they are read.
    #[arg(long = "sync")]
    _sync: bool,
    /// Ignored.
    #[arg(long = "batch-size", value_name = "NUMBER")]
    #[arg(visible_aliases = ["timeout", "request-timeout-ms", "message-send-max-retries"])]
    _tuning: Vec<u64>,
}

impl Producer {
    pub(super) async fn run(self) -> Result<Report> {
        let (mut has_keys, mut separator) = (false, "\t");
        let (mut has_headers, mut header_separators) = (false, ["\t", ",", ":"]);
        for (name, value) in &self.property {
            match name.as_str() {
                "parse.key" => has_keys = value.eq_ignore_ascii_case("true"),
                "key.separator" => separator = value,
                "parse.headers" => has_headers = value.eq_ignore_ascii_case("true"),
                "headers.delimiter" => header_separators[0] = value.as_str(),
                // Apache Kafka reads this one as a regular expression.
                "headers.separator" if !value.contains(|it: char| r"\.[{()*+?^$|".contains(it)) => {
                    header_separators[1] = value.as_str();
                }
                "headers.key.separator" => header_separators[2] = value.as_str(),
                _ => return Err(Error::Usage(format!("{name} is not supported: see --help"))),
            }
        }
        // Apache Kafka does not interpret escapes in separators.
        let option =
            |of: &str, text: &str| format!("--{of}-separator={}", text.replace('\\', r"\x5c"));
        let mut options = Vec::from_iter(has_keys.then(|| option("key", separator)));
        if has_headers {
            options.extend(header_separators.map(|text| option("header", text)));
        }
        let mut names = self.producer_property.iter().map(|(name, _)| name);
        if let Some(name) = names.find(|name| UNSUPPORTED.iter().any(|it| name.starts_with(*it))) {
            return Err(Error::Usage(format!("{name} is not supported: remove it")));
        }
        let (cluster, configs) =
            self.connection.client_with_configs(&self.producer_property).await?;
        let codec = self.compression_codec.as_deref().or_else(|| configs.get("compression.type"));
        options.extend(codec.map(|codec| format!("--compression={codec}")));
        let cluster = self.connection.await_broker(cluster).await?;
        auto_create(&cluster, &self.topic).await?;
        let report = delegate(&cluster, &["produce"], &options, &[self.topic]).await?;
        on_success(report, String::new())
    }
}
