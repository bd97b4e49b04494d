//! Decides what to copy, and in which order. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_registry_client::SubjectVersion;

use crate::commands::schema::inventory::{Inventory, Stored};
use crate::registry::{context, qualify};

#[derive(Debug, Default)]
pub(super) struct Plan<'a> {
    /// Each version follows those that it references.
    pub imports: Vec<&'a SubjectVersion>,
    /// Soft deletions. Each version precedes those that it references.
    pub deletions: Vec<&'a SubjectVersion>,
    /// Source and destination versions with one id but different content, which may only be
    /// printed differently.
    pub to_compare: Vec<(&'a SubjectVersion, &'a SubjectVersion)>,
    pub conflicts: Vec<String>,
}

pub(super) fn plan<'a>(source: &'a Inventory, destination: &'a Inventory) -> Plan<'a> {
    let by_id: BTreeMap<_, _> = destination.values().map(|it| (id(&it.entry), &it.entry)).collect();
    let mut plan = Plan::default();
    for Stored { entry, is_deleted } in ordered(source, &mut plan.conflicts) {
        let existing = destination.get(&(entry.subject.clone(), entry.version));
        match existing {
            None => plan.imports.push(entry),
            Some(other) if other.entry.id != entry.id => plan.conflicts.push(format!(
                "{} has ID {} in the source and {} in the destination",
                label(entry),
                entry.id,
                other.entry.id
            )),
            Some(_) => {}
        }
        if let Some(other) = by_id.get(&id(entry)).filter(|it| it.content != entry.content) {
            plan.to_compare.push((entry, other));
        }
        if *is_deleted && existing.is_none_or(|it| !it.is_deleted) {
            plan.deletions.push(entry);
        }
    }
    plan.deletions.reverse();
    plan
}

pub(super) fn label(entry: &SubjectVersion) -> String {
    format!("{} version {}", entry.subject, entry.version)
}

fn id(entry: &SubjectVersion) -> (&str, i32) {
    (context(&entry.subject), entry.id)
}

/// Sorts depth first. Ids give no order: a version can reuse an old id from another subject.
fn ordered<'a>(source: &'a Inventory, conflicts: &mut Vec<String>) -> Vec<&'a Stored> {
    let (mut sorted, mut visited) = (Vec::new(), BTreeSet::new());
    let mut stack: Vec<_> = source.values().rev().map(|it| (it, false)).collect();
    while let Some((stored, is_ready)) = stack.pop() {
        let entry = &stored.entry;
        if is_ready {
            sorted.push(stored);
        } else if visited.insert((&entry.subject, entry.version)) {
            stack.push((stored, true));
            for reference in &entry.content.references {
                let subject = qualify(&entry.subject, &reference.subject);
                let (first, last) = match reference.version {
                    -1 => (1, i32::MAX),
                    number => (number, number),
                };
                match source.range((subject.clone(), first)..=(subject, last)).next_back() {
                    Some((_, target)) => stack.push((target, false)),
                    None => conflicts.push(format!(
                        "{} references {} version {}, which is missing or hidden by ACLs",
                        label(entry),
                        reference.subject,
                        reference.version
                    )),
                }
            }
            let previous = source.range(..(entry.subject.clone(), entry.version)).next_back();
            stack.extend(
                previous.filter(|(key, _)| key.0 == entry.subject).map(|(_, it)| (it, false)),
            );
        }
    }
    sorted
}

#[cfg(test)]
mod tests {
    use barnabas_registry_client::{Reference, SchemaContent};

    use super::*;

    /// Rows of subject, id and referenced subject. The subject doubles as the schema text.
    fn inventory(rows: &[(&str, i32, Option<&str>)], is_deleted: bool) -> Inventory {
        let all = rows.iter().map(|&(subject, id, target)| {
            let reference =
                target.map(|it| Reference { name: it.into(), subject: it.into(), version: 1 });
            let content = SchemaContent::new("AVRO", subject.into(), Vec::from_iter(reference));
            let entry = SubjectVersion { subject: subject.into(), version: 1, id, content };
            ((subject.to_owned(), 1), Stored { entry, is_deleted })
        });
        all.collect()
    }

    fn ids(entries: &[&SubjectVersion]) -> Vec<i32> {
        entries.iter().map(|it| it.id).collect()
    }

    #[test]
    fn orders_by_references_and_resumes() {
        let rows = [(":.x:a", 1, Some("b")), (":.x:b", 2, Some(":.:c")), ("c", 3, None)];
        let (source, partial) = (inventory(&rows, true), inventory(&rows[2..], false));
        let resumed = plan(&source, &partial);
        assert_eq!((ids(&resumed.imports), ids(&resumed.deletions)), (vec![2, 1], vec![1, 2, 3]));
        let done = plan(&source, &source);
        assert!(done.imports.is_empty() && done.deletions.is_empty() && done.conflicts.is_empty());
    }

    #[test]
    fn finds_collisions_within_context() {
        let source =
            inventory(&[("a", 1, None), ("b", 2, Some("gone")), (":.x:c", 2, None)], false);
        let destination = inventory(&[("a", 2, None)], false);
        let Plan { conflicts, to_compare, .. } = plan(&source, &destination);
        assert!(conflicts[0].contains("references gone") && conflicts[1].contains("has ID 1"));
        assert!(matches!(to_compare[..], [(ours, _)] if ours.subject == "b"));
    }
}
