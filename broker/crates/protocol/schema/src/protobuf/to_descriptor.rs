//! The `serialized` format: a base64 `FileDescriptorProto`.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, FileDescriptor, MessageDescriptor, ReflectMessage, Value};

use super::tree::{File, Literal, Setting, qualify, text_format_name};
use super::well_known::descriptor_type;
use super::{names, printer};

/// Options by their type and the full name of their element.
type DeclaredOptions = BTreeMap<(String, String), Vec<Setting>>;

pub(super) fn serialize(mut tree: File, linked: &FileDescriptor) -> Option<String> {
    let mut file = linked.file_descriptor_proto().clone();
    names::restore(&mut file.message_type);
    file.name = Some("default".to_owned());
    file.syntax.clone_from(&tree.syntax);
    file.dependency.clear();
    for (paths, is_public) in [(&tree.imports, false), (&tree.public_imports, true)] {
        for path in paths {
            let exists = linked.parent_pool().get_file_by_name(path).is_some();
            if exists && !file.dependency.contains(path) {
                let index = i32::try_from(file.dependency.len()).ok();
                file.public_dependency.extend(index.filter(|_| is_public));
                file.dependency.push(path.clone());
            }
        }
    }
    let mut declared = DeclaredOptions::new();
    tree.visit_options(&mut |kind, name, options| {
        if !options.is_empty() {
            declared.insert((kind.to_owned(), name.to_owned()), std::mem::take(options));
        }
    });
    let mut descriptor = DynamicMessage::new(descriptor_type("FileDescriptorProto")?);
    descriptor.transcode_from(&file).ok()?;
    restore_options(&mut descriptor, &tree.package, &declared);
    Some(BASE64_STANDARD.encode(descriptor.encode_to_vec()))
}

/// Adds the options that linking ignored, and removes the JSON names that it derived.
fn restore_options(element: &mut DynamicMessage, name: &str, declared: &DeclaredOptions) {
    let Some(field) = element.descriptor().get_field_by_name("options") else { return };
    let Some(kind) = field.kind().as_message().cloned() else { return };
    let settings = declared.get(&(kind.name().to_owned(), name.to_owned()));
    let settings = settings.map_or(&[][..], Vec::as_slice);
    match settings.iter().find(|setting| setting.name == "json_name").map(|it| &it.value) {
        // Linking replaces a JSON name that two fields share.
        Some(Literal::Text(name)) => {
            _ = element.try_set_field_by_name("json_name", Value::String(name.clone()));
        }
        Some(_) => {}
        None => element.clear_field_by_name("json_name"),
    }
    if let Some(options) = interpret(settings, kind) {
        element.set_field(&field, Value::Message(options));
    }
    let lists = element.fields_mut().filter_map(|(_, value)| value.as_list_mut());
    for child in lists.flatten().filter_map(Value::as_message_mut) {
        let child_name = child.get_field_by_name("name");
        if let Some(name) = child_name.and_then(|it| Some(qualify(name, it.as_str()?))) {
            restore_options(child, &name, declared);
        }
    }
}

/// Keeps the valid standard and Confluent options. `None` if there are none.
fn interpret(settings: &[Setting], kind: MessageDescriptor) -> Option<DynamicMessage> {
    let mut encoded = Vec::new();
    for setting in settings.iter().filter(|setting| setting.name != "uninterpreted_option") {
        let value = printer::literal(&setting.folded_value());
        let text = format!("{}: {value}", text_format_name(&setting.name));
        if let Ok(option) = DynamicMessage::parse_text_format(kind.clone(), &text) {
            encoded.extend(option.encode_to_vec());
        }
    }
    DynamicMessage::decode(kind, &encoded[..]).ok().filter(|_| !encoded.is_empty())
}
