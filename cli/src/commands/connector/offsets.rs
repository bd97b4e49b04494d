//! `barnabas connector offsets` and `reset-offsets`.

use std::collections::BTreeMap;

use barnabas_connect_client::{ConnectClient, ConnectorOffset};
use serde_json::{Value, json};

use super::rest::call;
use crate::error::Result;
use crate::kubernetes::connectors::ManagedConnector;
use crate::output::undo::Undo;
use crate::output::{Report, Table};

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
    let mut originals = Vec::new();
    for it in given.unwrap_or_else(|| current.iter().map(removal).collect()) {
        let would = if is_dry_run { "would be " } else { "" };
        let result = format!("{would}{}", if it.offset.is_some() { "set" } else { "removed" });
        let partition = json!(it.partition);
        let before = json!(previous.get(&partition.to_string()));
        originals.push(json!({"partition": partition, "offset": before}));
        table.push([partition, before, json!(it.offset), json!(result)]);
    }
    let is_empty = table.is_empty();
    let mut report = Report::from_table("offsets", table);
    report.warnings.extend(is_empty.then(|| format!("connector {name} had no offsets")));
    if !is_dry_run && !is_empty {
        let undo = Undo::new("connector reset-offsets").argument(name).option("file", "-");
        report.undo.push(undo.input(&Value::Array(originals).to_string()));
    }
    Ok(report)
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
