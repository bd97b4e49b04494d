//! `barnabas connector offsets` and `reset-offsets`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use barnabas_connect_client::{ConnectClient, ConnectorOffset};
use serde_json::{Value, json};

use super::rest::call;
use super::summary::ManagedConnector;
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::text::decode_document;

const FILE_BYTES_MAX: usize = 16 << 20;
const FORM: &str = "expected an array of objects with `partition` and `offset`, as printed by \
     `barnabas connector offsets --output json`";

pub(super) async fn list(
    worker: &ConnectClient,
    connector: &ManagedConnector<'_>,
) -> Result<Report> {
    let mut table = Table::new(&["partition", "offset"]);
    for it in call(connector, || worker.offsets(&connector.name)).await? {
        table.push([json!(it.partition), json!(it.offset)]);
    }
    Ok(Report::from_table("offsets", table))
}

/// Sets the `given` offsets, or removes all. The report keeps the previous ones.
pub(super) async fn reset(
    worker: &ConnectClient,
    connector: &ManagedConnector<'_>,
    given: Option<Vec<ConnectorOffset>>,
    is_dry_run: bool,
) -> Result<Report> {
    let name = &connector.name;
    let current = call(connector, || worker.offsets(name)).await?;
    match &given {
        _ if is_dry_run => {}
        Some(given) => drop(call(connector, || worker.alter_offsets(name, given)).await?),
        None => drop(call(connector, || worker.reset_offsets(name)).await?),
    }
    let previous: BTreeMap<String, _> =
        current.iter().map(|it| (json!(it.partition).to_string(), &it.offset)).collect();
    let removal = |it: &ConnectorOffset| ConnectorOffset { offset: None, ..it.clone() };
    let mut table = Table::new(&["partition", "previous", "offset", "result"]);
    for it in given.unwrap_or_else(|| current.iter().map(removal).collect()) {
        let would = if is_dry_run { "would be " } else { "" };
        let result = format!("{would}{}", if it.offset.is_some() { "set" } else { "removed" });
        let partition = json!(it.partition);
        let before = json!(previous.get(&partition.to_string()));
        table.push([partition, before, json!(it.offset), json!(result)]);
    }
    let is_empty = table.is_empty();
    let mut report = Report::from_table("offsets", table);
    report.warnings.extend(is_empty.then(|| format!("connector {name} had no offsets")));
    Ok(report)
}

pub(super) fn read_file(path: &Path) -> Result<Vec<ConnectorOffset>> {
    let (mut bytes, limit) = (Vec::new(), FILE_BYTES_MAX as u64 + 1);
    let read = if path == Path::new("-") {
        io::stdin().take(limit).read_to_end(&mut bytes)
    } else {
        File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes))
    };
    let parsed = match read {
        Ok(size) if size > FILE_BYTES_MAX => {
            Err(format!("exceeds {} MiB: split it", FILE_BYTES_MAX >> 20))
        }
        Ok(_) => decode_document(&bytes).and_then(|text| parse(&text)),
        Err(error) => Err(error.to_string()),
    };
    parsed.map_err(|cause| Error::Usage(format!("{}: {cause}", path.display())))
}

/// Also accepts the REST API's form. Both fields are required, so that a typo removes no offset.
pub(super) fn parse(text: &str) -> std::result::Result<Vec<ConnectorOffset>, String> {
    let json: Value = serde_json::from_str(text).map_err(|error| format!("{error}: {FORM}"))?;
    let list = json.get("offsets").unwrap_or(&json).as_array().filter(|it| !it.is_empty());
    let entry = |(index, it): (usize, &Value)| {
        let is_complete = it.get("partition").is_some() && it.get("offset").is_some();
        let parsed = serde_json::from_value(it.clone()).ok().filter(|_| is_complete);
        parsed.ok_or_else(|| format!("entry {} is invalid: {FORM}", index + 1))
    };
    list.ok_or_else(|| format!("no offsets found: {FORM}"))?.iter().enumerate().map(entry).collect()
}
