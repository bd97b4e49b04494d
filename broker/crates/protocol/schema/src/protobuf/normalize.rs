//! Normalization: qualifies names and sorts whatever has no significant order.

use std::mem::take;

use indexmap::IndexMap;
use indexmap::map::Entry;
use prost_reflect::{DescriptorPool, ExtensionDescriptor, FieldDescriptor, Kind};

use super::scanner::parse_integer;
use super::tree::{
    Field, FieldBlock, File, KEY_TYPES, Literal, Message, Range, Ranges, Setting, extension_name,
    qualify,
};
use super::well_known::DESCRIPTOR_TYPES;

/// Longer numbers keep an exponent.
const PLAIN_DIGITS_MAX: usize = 40;

/// Messages keep their order, which message indexes refer to.
pub(super) fn normalize(file: &mut File, pool: &DescriptorPool) {
    if !file.is_proto3() {
        file.syntax = None;
    }
    for imports in [&mut file.imports, &mut file.public_imports] {
        imports.sort();
        imports.dedup();
    }
    file.visit_options(&mut |_, name, options| Scope { pool, name }.options(options));
    file.visit_scopes(&mut |name, message| Scope { pool, name }.message(message));
    let scope = Scope { pool, name: &file.package };
    for method in file.services.iter_mut().flat_map(|service| &mut service.methods) {
        scope.qualify_type(&mut method.request.type_name);
        scope.qualify_type(&mut method.response.type_name);
    }
}

/// The `ignore_extensions` format, which keeps only standard and Confluent options.
pub(super) fn remove_extensions(file: &mut File) {
    file.visit_scopes(&mut |_, message| {
        message.extends.clear();
        message.extension_ranges.clear();
    });
    file.visit_options(&mut |_, _, options| {
        options.retain(|it| extension_name(&it.name).is_none_or(|n| n.starts_with("confluent.")));
    });
}

struct Scope<'a> {
    pool: &'a DescriptorPool,
    name: &'a str,
}

impl Scope<'_> {
    fn message(&self, message: &mut Message) {
        message.all_fields().for_each(|field| self.qualify_type(&mut field.type_name));
        message.fields.iter_mut().for_each(|field| self.restore_map(field));
        message.messages.retain(|nested| !nested.is_map_entry());
        let mut extends = IndexMap::<String, Vec<Field>>::new();
        for mut extend in message.extends.drain(..).filter(|extend| !extend.fields.is_empty()) {
            self.qualify_type(&mut extend.name);
            extends.entry(extend.name).or_default().extend(extend.fields);
        }
        for (name, fields) in extends {
            message.extends.push(FieldBlock { name, options: Vec::new(), fields });
        }
        message.fields.sort_by_key(|field| field.number);
        for block in message.oneofs.iter_mut().chain(&mut message.extends) {
            block.fields.sort_by_key(|field| field.number);
        }
        message.oneofs.retain(|oneof| !oneof.fields.is_empty());
        message.oneofs.sort_by_key(|oneof| oneof.fields.first().map(|field| field.number));
        split_ranges(&mut message.reserved);
        split_ranges(&mut message.extension_ranges);
        for enumeration in &mut message.enums {
            split_ranges(&mut enumeration.reserved);
            enumeration.constants.sort_by(|a, b| (a.number, &a.name).cmp(&(b.number, &b.name)));
        }
    }

    /// Replaces a list of explicit map entries with `map<key, value>`.
    fn restore_map(&self, field: &mut Field) {
        let entry =
            field.type_name.strip_prefix('.').and_then(|n| self.pool.get_message_by_name(n));
        if let Some(entry) = entry.filter(prost_reflect::MessageDescriptor::is_map_entry) {
            field.label = None;
            field.key_type = Some(type_name(&entry.map_entry_key_field()));
            field.type_name = type_name(&entry.map_entry_value_field());
        }
    }

    fn qualify_type(&self, name: &mut String) {
        if KEY_TYPES.iter().chain(&["bytes", "float", "double", "group"]).any(|it| it == name) {
            return;
        }
        let found = self.resolve(name, |full| {
            let exists = self.pool.get_message_by_name(full).is_some()
                || self.pool.get_enum_by_name(full).is_some();
            exists.then(|| format!(".{full}"))
        });
        if let Some(full) = found {
            *name = full;
        }
    }

    fn extension(&self, name: &str) -> Option<ExtensionDescriptor> {
        self.resolve(name, |full| {
            [self.pool, &DESCRIPTOR_TYPES].iter().find_map(|pool| pool.get_extension_by_name(full))
        })
    }

    /// Searches from the innermost scope outwards.
    fn resolve<T>(&self, name: &str, find: impl Fn(&str) -> Option<T>) -> Option<T> {
        if let Some(full) = name.strip_prefix('.') {
            return find(full);
        }
        let parents = self.name.rmatch_indices('.').map(|(end, _)| &self.name[..end]);
        [self.name].into_iter().chain(parents).chain([""]).find_map(|s| find(&qualify(s, name)))
    }

    /// Merges the assignments to each singular custom option, and sorts by name.
    fn options(&self, options: &mut Vec<Setting>) {
        let mut singular = IndexMap::new();
        for option in take(options) {
            let Some(extension) = extension_name(&option.name).and_then(|n| self.extension(n))
            else {
                options.push(option);
                continue;
            };
            let (name, value) = (format!("({})", extension.full_name()), option.folded_value());
            if extension.is_list() {
                options.push(Setting::new(name, value));
            } else {
                merge(singular.entry(name), value, Some(&extension.kind()));
            }
        }
        options.extend(singular.into_iter().map(|(name, value)| Setting::new(name, value)));
        options.sort_by_cached_key(|option| option.name.replace(['(', ')'], ""));
        for option in options {
            option.value = self.literal(&option.value);
        }
    }

    fn literal(&self, value: &Literal) -> Literal {
        let nested = |value| match self.literal(value) {
            Literal::List(mut items) if items.len() == 1 => items.remove(0),
            other => other,
        };
        match value {
            Literal::Word(word) => Literal::Word(decimal(word).unwrap_or_else(|| word.clone())),
            Literal::Text(_) => value.clone(),
            Literal::List(items) => Literal::List(items.iter().map(nested).collect()),
            Literal::Map(entries) => {
                let mut entries: IndexMap<_, _> =
                    entries.iter().map(|(key, value)| (self.key(key), nested(value))).collect();
                entries.retain(|_, value| *value != Literal::List(Vec::new()));
                entries.sort_keys();
                Literal::Map(entries)
            }
        }
    }

    fn key(&self, key: &str) -> String {
        let extension = key.strip_prefix('[').and_then(|it| self.extension(it.strip_suffix(']')?));
        extension.map_or_else(|| key.to_owned(), |it| format!("[{}]", it.full_name()))
    }
}

/// Assigns `value` to a field. `singular` is its type, or `None` if it is repeated or unknown.
fn merge(entry: Entry<'_, String, Literal>, value: Literal, singular: Option<&Kind>) {
    let existing = match entry {
        Entry::Occupied(entry) => entry.into_mut(),
        Entry::Vacant(entry) => {
            entry.insert(value);
            return;
        }
    };
    match (existing, value, singular) {
        (Literal::Map(existing), Literal::Map(added), Some(Kind::Message(message))) => {
            for (key, value) in added {
                let field = message.get_field_by_name(&key).filter(|f| !f.is_list() && !f.is_map());
                merge(existing.entry(key), value, field.map(|field| field.kind()).as_ref());
            }
        }
        (existing, value, Some(_)) => *existing = value,
        (existing, value, None) => existing.append(value),
    }
}

/// Unlike Confluent, this does not round to three decimals, which would alter defaults.
fn decimal(word: &str) -> Option<String> {
    if let Some(integer) = parse_integer(word) {
        return Some(integer.to_string());
    }
    // Adding zero drops the sign of -0.0, as the integer -0 does.
    let number = word.parse::<f64>().ok().filter(|number| number.is_finite())? + 0.0;
    let plain = number.to_string();
    Some(if plain.len() > PLAIN_DIGITS_MAX { format!("{number:e}") } else { plain })
}

fn split_ranges(statements: &mut Vec<Ranges>) {
    for Ranges { items, options } in take(statements) {
        for mut range in items {
            if let Range::Numbers(first, last) = &mut range {
                last.take_if(|last| last == first);
            }
            statements.push(Ranges { items: vec![range], options: options.clone() });
        }
    }
    statements.sort_by(|a, b| a.items.cmp(&b.items));
}

fn type_name(field: &FieldDescriptor) -> String {
    let named = field.field_descriptor_proto().type_name.clone();
    named.unwrap_or_else(|| format!("{:?}", field.kind()))
}
