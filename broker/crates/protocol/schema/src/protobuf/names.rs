//! Makes similar field names acceptable to prost-reflect.
//!
//! Unlike protoc, prost-reflect rejects proto3 fields that differ only in case and underscores, and
//! proto2 fields with the same JSON name. The former get a suffix within the descriptor pool. The
//! latter use their declared names in JSON.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::prost_types::DescriptorProto;

/// Starts the suffix. No identifier contains it.
const MARK: char = '#';

pub(super) fn disambiguate(message: &mut DescriptorProto, is_proto3: bool) {
    let mut names: BTreeSet<_> = message.field.iter().map(|it| it.name().to_owned()).collect();
    if names.len() < message.field.len() {
        // Linking reports the duplicate.
        return;
    }
    let mut json_names = BTreeMap::<_, usize>::new();
    for field in &mut message.field {
        let derived = camel_case(field.name());
        *json_names.entry(field.json_name.get_or_insert(derived).clone()).or_default() += 1;
        // The generated oneof of `optional id` is `_id`. Like protoc, prefix it until it is unique.
        let index = field.oneof_index.filter(|_| field.proto3_optional());
        if let Some(name) =
            index.and_then(|it| message.oneof_decl.get_mut(it as usize)?.name.as_mut())
        {
            while !names.insert(name.clone()) {
                name.insert(0, 'X');
            }
        }
    }
    for field in message.field.iter_mut().filter(|it| json_names[it.json_name()] > 1) {
        field.json_name.clone_from(&field.name);
    }
    // Input finds a renamed field only by its JSON name, so rename those that have no other.
    let mut fields: Vec<_> = message.field.iter_mut().filter(|_| is_proto3).collect();
    fields.sort_by_key(|it| it.name == it.json_name);
    let mut seen = BTreeSet::new();
    for field in fields {
        if !seen.insert(field.name().replace('_', "").to_ascii_lowercase()) {
            field.name = Some(format!("{}{MARK}{}", field.name(), field.number()));
        }
    }
}

/// The simple or full name of a linked field, as the schema declares it.
pub(super) fn declared(name: &str) -> &str {
    name.split_once(MARK).map_or(name, |it| it.0)
}

/// Restores the declared field names.
pub(super) fn restore(messages: &mut [DescriptorProto]) {
    for message in messages {
        for name in message.field.iter_mut().filter_map(|it| it.name.as_mut()) {
            name.truncate(declared(name).len());
        }
        restore(&mut message.nested_type);
    }
}

pub(super) fn camel_case(name: &str) -> String {
    let pairs = std::iter::once(' ').chain(name.chars()).zip(name.chars()).filter(|it| it.1 != '_');
    pairs.map(|(before, it)| if before == '_' { it.to_ascii_uppercase() } else { it }).collect()
}
