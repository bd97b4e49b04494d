//! Selects the records to print.

use barnabas_records::Record;
use clap::Args;

#[derive(Clone, Debug, Default, Args)]
pub(super) struct Filter {
    /// Only print records whose key or value contains this text.
    #[arg(long, value_name = "TEXT")]
    grep: Option<String>,
    /// Only print records with this header, given as NAME or NAME=VALUE. If repeated, all must
    /// match.
    #[arg(short = 'H', long = "header", value_name = "HEADER")]
    headers: Vec<String>,
}

impl Filter {
    pub(super) fn matches_text(&self, record: &Record<'_>) -> bool {
        let mut parts = [record.key, record.value].into_iter().flatten();
        let text = self.grep.as_deref();
        text.is_none_or(|text| parts.any(|part| String::from_utf8_lossy(part).contains(text)))
    }

    pub(super) fn matches_headers(&self, record: &Record<'_>) -> bool {
        self.headers.iter().all(|wanted| {
            record.headers().any(|it| match wanted.split_once('=') {
                Some((name, value)) => {
                    it.key == name.as_bytes() && it.value == Some(value.as_bytes())
                }
                None => it.key == wanted.as_bytes(),
            })
        })
    }
}
