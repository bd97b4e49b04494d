//! Compiles syntax trees with protox and resolves their types with prost-reflect.
//!
//! Like Confluent, this ignores options that do not affect the encoding and imports that no field
//! needs, and every file sees the types of all references.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};
use prost_reflect::{DescriptorPool, FileDescriptor, Kind};

use super::tree::{Field, File, Literal, Message, Setting, flag};
use super::{names, printer, well_known};
use crate::error::excerpt;

/// The file name of the schema itself.
const ROOT: &str = "<schema>";
/// prost-reflect searches the extensions of a message linearly.
const EXTENSIONS_MAX: usize = 1000;
const LISTED_IMPORTS_MAX: usize = 10;

/// Links `root` with its `references`, which are keyed by import path.
pub(super) fn link(
    root: &File,
    mut references: BTreeMap<&str, File>,
) -> Result<FileDescriptor, String> {
    if let Some(path) = references.keys().find(|path| path.is_empty() || path.starts_with('<')) {
        return Err(format!("the reference name {} is not an import path", excerpt(path)));
    }
    references.insert(ROOT, root.clone());
    let is_standalone =
        references.len() == 1 && root.imports.is_empty() && root.public_imports.is_empty();
    let mut files = BTreeMap::new();
    let mut imports = Vec::new();
    for (path, mut tree) in references {
        imports.append(&mut tree.imports);
        imports.append(&mut tree.public_imports);
        let file = compile(path, tree, is_standalone);
        files.insert(path.to_owned(), file.map_err(|error| in_file(path, &error))?);
    }
    let mut missing = BTreeSet::new();
    while let Some(path) = imports.pop() {
        if files.contains_key(&path) {
            continue;
        }
        match well_known::find(&path) {
            Some(mut file) => {
                imports.append(&mut file.dependency);
                files.insert(path, file);
            }
            None => _ = missing.insert(path),
        }
    }
    let pool = resolve(files).map_err(|error| {
        if missing.is_empty() || !error.contains("not defined") {
            return error;
        }
        let paths: Vec<_> = missing.iter().take(LISTED_IMPORTS_MAX).map(|it| excerpt(it)).collect();
        format!("{error}; add a reference for the import {}", paths.join(" and "))
    })?;
    check_extensions(&pool)?;
    check_map_entries(&pool)?;
    pool.get_file_by_name(ROOT).ok_or_else(|| "the schema was not linked".to_owned())
}

/// Names the reference that caused `error`.
pub(super) fn in_file(path: &str, error: &str) -> String {
    if path == ROOT { error.to_owned() } else { format!("reference {}: {error}", excerpt(path)) }
}

fn resolve(files: BTreeMap<String, FileDescriptorProto>) -> Result<DescriptorPool, String> {
    // Each file imports one that re-exports all, which keeps the import lists linear in size.
    let all = FileDescriptorProto {
        name: Some("<all>".to_owned()),
        dependency: files.keys().cloned().collect(),
        public_dependency: (0..).take(files.len()).collect(),
        ..FileDescriptorProto::default()
    };
    let dependency = vec![all.name().to_owned()];
    let files = files.into_values().map(|file| FileDescriptorProto {
        dependency: dependency.clone(),
        source_code_info: None,
        ..file
    });
    let mut pool = DescriptorPool::new();
    pool.add_file_descriptor_protos(files.chain([all]))
        .map_err(|error| in_file(error.file().unwrap_or(ROOT), &error.to_string()))?;
    Ok(pool)
}

fn compile(path: &str, mut tree: File, is_standalone: bool) -> Result<FileDescriptorProto, String> {
    // prost-reflect reads options with the pool's own definitions, and panics if they are altered.
    let mut redefines_options = false;
    tree.visit_scopes(&mut |scope, message| {
        redefines_options |=
            scope.starts_with("google.protobuf.") && message.name.ends_with("Options");
    });
    if redefines_options && !is_standalone {
        return Err("the options of google.protobuf cannot be redefined".to_owned());
    }
    tree.visit_options(&mut |kind, _, options| {
        let name = match kind {
            "FieldOptions" => "packed",
            "EnumOptions" => "allow_alias",
            "MessageOptions" => "map_entry",
            _ => return options.clear(),
        };
        let value = flag(options, name).filter(|_| !redefines_options);
        let mut seen = BTreeSet::new();
        options.retain(|option| {
            matches!((kind, option.name.as_str()), ("FieldOptions", "default" | "json_name"))
                && option.path.is_empty()
                && seen.insert(option.name.clone())
        });
        options.extend(value.map(|value| Setting::new(name, Literal::Word(value.to_string()))));
    });
    let is_proto3 = tree.is_proto3();
    tree.visit_scopes(&mut |_, message| {
        // Normalized text has negative constants before the zero that proto3 requires first.
        for enumeration in message.enums.iter_mut().filter(|_| is_proto3) {
            enumeration.constants.sort_by_key(|constant| constant.number != 0);
        }
        message.oneofs.retain(|oneof| !oneof.fields.is_empty());
        message.all_fields().for_each(respell_options);
    });
    let source = printer::print(&tree);
    let mut file: FileDescriptorProto =
        protox::file::File::from_source("", &source).map_err(|e| explain(&e, &source))?.into();
    file.name = Some(path.to_owned());
    complete(&mut file.message_type, &tree.body, redefines_options, is_proto3);
    Ok(file)
}

/// Rewrites the literals that Wire prints and protox does not read.
fn respell_options(field: &mut Field) {
    for option in &mut field.options {
        let spelling = match (&option.value, field.type_name.as_str()) {
            (Literal::Text(text), "bytes") if option.name == "default" => {
                octal_string(text.chars().flat_map(|c| {
                    u8::try_from(c).map_or_else(|_| c.to_string().into_bytes(), |byte| vec![byte])
                }))
            }
            (Literal::Text(text), _) if text.contains('\0') => octal_string(text.bytes()),
            (Literal::Word(word), "float" | "double") => match word.parse::<f64>() {
                Ok(number) => format!("{number:?}").to_lowercase(),
                Err(_) => continue,
            },
            _ => continue,
        };
        option.value = Literal::Word(spelling);
    }
}

fn octal_string(bytes: impl Iterator<Item = u8>) -> String {
    format!("\"{}\"", bytes.map(|byte| format!("\\{byte:03o}")).collect::<String>())
}

/// Quotes the offending statement, since protox's line number refers to the reprinted source.
fn explain(error: &protox::Error, source: &str) -> String {
    let line = format!("{error:?}").split(':').find_map(|part| part.parse::<usize>().ok());
    match line.and_then(|line| source.lines().nth(line.checked_sub(1)?)) {
        Some(statement) => format!("{error}: {}", excerpt(statement.trim())),
        None => error.to_string(),
    }
}

/// Moves generated map entries and groups after the declared messages, since message indexes
/// count only the latter.
fn complete(
    messages: &mut [DescriptorProto],
    scope: &Message,
    without_options: bool,
    is_proto3: bool,
) {
    let declared: BTreeMap<_, _> = scope.messages.iter().map(|m| (m.name.as_str(), m)).collect();
    messages.sort_by_key(|message| !declared.contains_key(message.name()));
    let generated = Message::default();
    for message in messages {
        names::disambiguate(message, is_proto3);
        if without_options {
            message.options = None;
        }
        // prost-reflect decides on packing before it interprets options.
        for options in message.field.iter_mut().filter_map(|field| field.options.as_mut()) {
            let packed = options.uninterpreted_option.pop();
            options.packed = packed.map(|option| option.identifier_value() == "true");
        }
        let scope = declared.get(message.name()).copied().unwrap_or(&generated);
        complete(&mut message.nested_type, scope, without_options, is_proto3);
    }
}

/// prost-reflect accepts extensions that share a number, and then panics on their values.
fn check_extensions(pool: &DescriptorPool) -> Result<(), String> {
    if pool.all_extensions().len() > EXTENSIONS_MAX {
        return Err(format!("the schema has more than {EXTENSIONS_MAX} extension fields"));
    }
    for message in pool.all_messages() {
        let mut numbers = BTreeSet::new();
        if let Some(extension) = message.extensions().find(|it| !numbers.insert(it.number())) {
            let (name, number) = (extension.full_name(), extension.number());
            return Err(format!("extension {name} reuses number {number}; choose another"));
        }
    }
    Ok(())
}

/// Normalization removes map entries, so only maps may use them.
fn check_map_entries(pool: &DescriptorPool) -> Result<(), String> {
    let mut used: Vec<_> = pool.all_extensions().map(|extension| extension.kind()).collect();
    for message in pool.all_messages() {
        used.extend(message.fields().filter(|field| !field.is_map()).map(|field| field.kind()));
    }
    for service in pool.services() {
        used.extend(service.methods().flat_map(|it| [it.input(), it.output()].map(Kind::Message)));
    }
    match used.iter().filter_map(Kind::as_message).find(|message| message.is_map_entry()) {
        Some(entry) => Err(format!("{} is a map entry; use map<key, value>", entry.full_name())),
        None => Ok(()),
    }
}
