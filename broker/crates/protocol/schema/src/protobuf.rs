//! Protocol Buffers, in proto2 and proto3 syntax.
//!
//! All text forms are printed from a syntax [`tree`]. Compatibility checks and records use the
//! descriptors that [`link`] builds from it.

mod compatibility;
mod decode;
mod encode;
mod from_descriptor;
mod link;
mod names;
mod normalize;
mod options;
mod parser;
mod printer;
mod scanner;
#[cfg(test)]
mod tests;
mod to_descriptor;
mod tree;
mod typed;
mod validate;
mod well_known;

use std::collections::BTreeMap;

use prost_reflect::prost::Message;
use prost_reflect::{FileDescriptor, MessageDescriptor};

use self::tree::{File, qualify};
use self::validate::Layouts;
use crate::compatibility::{Incompatibility, Policy};
use crate::decoded::DecimalBytes;
use crate::error::{DataError, DataErrorKind, SchemaError, excerpt};
use crate::format::Dependency;
use crate::limits::SCHEMA_BYTES_MAX;
use crate::parsed::ParsedSchema;
use crate::tree::Json;

const EMPTY: &str = "the schema is empty";

pub(crate) struct ProtobufSchema {
    tree: File,
    canonical: String,
    linked: FileDescriptor,
    /// The file whose messages records hold: this one, or the one that it merely re-exports.
    records: FileDescriptor,
    record_name: Option<String>,
    layouts: Layouts,
    /// Statements and option values, including those of references.
    elements: usize,
}

impl ProtobufSchema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Self, SchemaError> {
        let mut elements = 0;
        let tree = read(text, &mut elements).map_err(SchemaError::Invalid)?;
        let canonical = printer::print(&tree);
        if canonical.trim().is_empty() {
            return Err(SchemaError::Invalid(EMPTY.to_owned()));
        }
        if canonical.len() > SCHEMA_BYTES_MAX {
            return Err(SchemaError::TooLarge(format!(
                "the formatted schema exceeds {SCHEMA_BYTES_MAX} bytes: move types to references"
            )));
        }
        let mut references = BTreeMap::new();
        for Dependency { name, text } in dependencies {
            // Some serializers register the standard files, in versions that protox cannot read.
            if well_known::standard(name).is_none() {
                let file = read(text, &mut elements)
                    .map_err(|error| SchemaError::Invalid(link::in_file(name, &error)))?;
                references.insert(name.as_str(), file);
            }
        }
        let linked = link::link(&tree, references).map_err(SchemaError::Invalid)?;
        let records = match (&tree.public_imports[..], first_type(&linked)) {
            ([path], None) => linked.parent_pool().get_file_by_name(path),
            _ => None,
        };
        let records = records.unwrap_or_else(|| linked.clone());
        Ok(Self {
            canonical,
            record_name: first_type(&records),
            layouts: Layouts::new(&records),
            tree,
            linked,
            records,
            elements,
        })
    }

    /// Finds a message by its name, with or without the package.
    fn message(&self, name: Option<&str>) -> Result<MessageDescriptor, DataError> {
        let file = &self.records;
        let Some(name) = name else {
            return file
                .messages()
                .next()
                .ok_or_else(|| DataErrorKind::UnknownMessage.with("the schema has no message"));
        };
        [name, &qualify(file.package_name(), name)]
            .iter()
            .filter_map(|name| file.parent_pool().get_message_by_name(name))
            .find(|message| message.parent_file() == *file && !message.is_map_entry())
            .ok_or_else(|| {
                DataErrorKind::UnknownMessage
                    .with(format!("the schema has no message {}", excerpt(name)))
            })
    }
}

impl ParsedSchema for ProtobufSchema {
    fn canonical(&self) -> &str {
        &self.canonical
    }

    fn normalized(&self) -> String {
        let mut tree = self.tree.clone();
        normalize::normalize(&mut tree, self.linked.parent_pool());
        let text = printer::print(&tree);
        // Normalization removes `syntax = "proto2"`, which may be the only statement.
        if text.trim().is_empty() { self.canonical.clone() } else { text }
    }

    fn formatted(&self, name: &str) -> Option<String> {
        match name {
            "serialized" => to_descriptor::serialize(self.tree.clone(), &self.linked),
            "ignore_extensions" => {
                let mut tree = self.tree.clone();
                normalize::remove_extensions(&mut tree);
                Some(printer::print(&tree))
            }
            _ => None,
        }
    }

    fn record_name(&self) -> Option<&str> {
        self.record_name.as_deref()
    }

    fn record_name_of(&self, payload: &[u8]) -> Option<String> {
        let (layout, _) = self.layouts.select(payload).ok()?;
        Some(layout.descriptor.full_name().to_owned())
    }

    fn top_level_fields(&self) -> Vec<String> {
        let fields =
            self.records.file_descriptor_proto().message_type.iter().flat_map(|it| &it.field);
        fields.map(|it| names::declared(it.name()).to_owned()).collect()
    }

    fn has_inline_tags(&self) -> bool {
        let has = |text| self.canonical.contains(text);
        has("_meta)") && (has("tags:") || has(").tags"))
    }

    fn incompatibilities(
        &self,
        writer: &Self,
        _: Policy,
    ) -> Result<Vec<Incompatibility>, SchemaError> {
        compatibility::compare(&self.records, &writer.records)
    }

    fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        self.layouts.validate(payload)
    }

    fn encode(&self, value: &Json, message: Option<&str>) -> Result<Vec<u8>, DataError> {
        encode::encode(&self.layouts, &self.message(message)?, value)
    }

    fn encode_as(
        &self,
        value: &Json,
        message: Option<&str>,
        decimals: DecimalBytes,
    ) -> Result<Vec<u8>, DataError> {
        if decimals == DecimalBytes::Typed {
            typed::check(&self.message(message)?, value)?;
        }
        self.encode(value, message)
    }

    fn decode(&self, payload: &[u8]) -> Result<Json, DataError> {
        decode::decode(&self.layouts, payload, |field| field.json_name())
    }

    fn decode_declared(&self, payload: &[u8]) -> Result<Json, DataError> {
        decode::decode(&self.layouts, payload, |field| field.name())
    }

    fn decode_message(&self, data: &[u8], message: Option<&str>) -> Result<Json, DataError> {
        self.decode(&[&encode::message_indexes(&self.message(message)?), data].concat())
    }

    /// prost-reflect does not report its memory. The weights come from heap profiles.
    fn parsed_bytes(&self) -> usize {
        let pool = self.linked.parent_pool();
        // Each member holds copies of its full name.
        let scope =
            |name: &str, members: usize, each: usize| (members + 2) * (each + 3 * name.len());
        let messages = pool
            .all_messages()
            .map(|it| scope(it.full_name(), it.fields().len() + it.oneofs().len(), 1400));
        let enums = pool.all_enums().map(|it| scope(it.full_name(), it.values().len(), 600));
        let services = pool.services().map(|it| scope(it.full_name(), it.methods().len(), 1000));
        let extensions = pool.all_extensions().map(|it| scope(it.full_name(), 0, 800));
        // Each file has the set of all files that it sees.
        let file_bytes = 4096 + 12 * pool.files().len();
        let files = pool.file_descriptor_protos().map(|it| file_bytes + 6 * it.encoded_len());
        let linked: usize =
            messages.chain(enums).chain(services).chain(extensions).chain(files).sum();
        linked + 256 * self.elements + 3 * self.canonical.len()
    }

    /// Encoding copies the value to a `serde_json` tree, and that to a message.
    fn encoding_bytes(&self, value: &Json) -> usize {
        // Each value in a `Struct` becomes a message of its own.
        let copies = if self.layouts.by_name("google.protobuf.Struct").is_some() { 16 } else { 4 };
        1024 + copies * value.retained_bytes()
    }

    /// The JSON tree is up to twice as large as the message, and both exist at once.
    fn decoding_bytes(&self, payload: &[u8]) -> usize {
        3 * self.layouts.decoded_bytes(payload)
    }
}

/// Parses text or a base64 descriptor. The latter is printed first, so both pass the same checks.
fn read(text: &str, elements: &mut usize) -> Result<File, String> {
    if text.trim().is_empty() {
        return Err(EMPTY.to_owned());
    }
    match from_descriptor::decode(text) {
        Some(file) => parser::parse(&printer::print(&from_descriptor::convert(&file)?), elements),
        None => parser::parse(text, elements),
    }
}

fn first_type(file: &FileDescriptor) -> Option<String> {
    let message = file.messages().next().map(|message| message.full_name().to_owned());
    message.or_else(|| Some(file.enums().next()?.full_name().to_owned()))
}
