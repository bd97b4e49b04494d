//! The JSON format of `kafka-reassign-partitions.sh`.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::json;

use super::requests::label;
use crate::cluster::Partition;
use crate::output::undo::Undo;
use crate::text::printable_json;

/// The replicas of partitions, with the preferred leader first.
pub(crate) type Assignment = BTreeMap<Partition, Vec<i32>>;

#[derive(Deserialize)]
struct Document {
    version: Option<i32>,
    partitions: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    #[serde(default)]
    log_dirs: Vec<String>,
}

pub(crate) fn from_json(text: &str) -> Result<Assignment, String> {
    let document: Document = serde_json::from_str(text).map_err(|error| {
        format!(
            "{error}: expected one document, as from `partition list --reassignment-json`. Of the \
             output of `kafka-reassign-partitions.sh --generate`, keep only the proposed line"
        )
    })?;
    if document.version.is_some_and(|version| version != 1) {
        return Err("unsupported version: expected 1".to_owned());
    }
    let mut assignment = Assignment::new();
    for Entry { topic, partition, replicas, log_dirs } in document.partitions {
        let name = label(&topic, partition);
        if replicas.is_empty() || replicas.iter().collect::<BTreeSet<_>>().len() < replicas.len() {
            return Err(format!("{name}: list at least one broker, and each only once"));
        }
        if log_dirs.iter().any(|dir| dir != "any") {
            return Err(format!("{name}: the CLI cannot choose log directories: remove log_dirs"));
        }
        if assignment.insert((topic, partition), replicas).is_some() {
            return Err(format!("{name} is listed twice: keep one entry"));
        }
    }
    Ok(assignment)
}

pub(crate) fn to_json(assignment: &Assignment) -> String {
    let mut partitions = Vec::new();
    for ((topic, index), replicas) in assignment {
        partitions.push(json!({"topic": topic, "partition": index, "replicas": replicas}));
    }
    printable_json(&format!("{}\n", json!({"version": 1, "partitions": partitions})))
}

/// Returns the command that applies `assignment`, unless that is empty.
pub(crate) fn restore(assignment: &Assignment) -> Option<Undo> {
    let undo = Undo::new("partition move").option("file", "-").flag("change-replication-factor");
    (!assignment.is_empty()).then(|| undo.input(&to_json(assignment)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KAFKA: &str = r#"{"version":1,"partitions":[
        {"topic":"t","partition":0,"replicas":[2,1],"log_dirs":["any","any"]},
        {"topic":"t","partition":1,"replicas":[3]}]}"#;

    #[test]
    fn round_trips_kafka_format() {
        let assignment = from_json(KAFKA).unwrap();
        assert_eq!(assignment[&("t".to_owned(), 0)], [2, 1]);
        assert_eq!(from_json(&to_json(&assignment)), Ok(assignment));
    }

    #[test]
    fn rejects_what_it_cannot_apply() {
        let edits = [("any", "/data"), ("[3]", "[]"), ("[3]", "[3,3]"), (":0", ":1"), (":1", ":2")];
        for (from, to) in edits {
            assert!(from_json(&KAFKA.replace(from, to)).is_err(), "{to}");
        }
        assert!(from_json(&KAFKA.repeat(2)).is_err(), "--generate prints two assignments");
    }
}
