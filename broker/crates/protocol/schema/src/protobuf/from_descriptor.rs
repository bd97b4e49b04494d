//! Reads a base64 `FileDescriptorProto`, which the Python, JavaScript and .NET serializers send.

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use indexmap::IndexMap;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{DynamicMessage, Kind, ReflectMessage, Value};

use super::parser::DEPTH_MAX;
use super::scanner::{ELEMENTS_MAX, Scanner, is_word};
use super::tree::{
    Argument, Constant, Enum, Field, FieldBlock, File, Literal, Message, Method, Range, Ranges,
    Service, Setting,
};
use super::well_known::descriptor_type;
use crate::error::excerpt;

/// The standard options that Confluent keeps, in the order in which it prints them.
const STANDARD_OPTIONS: &str = "java_package java_outer_classname java_multiple_files \
    java_generate_equals_and_hash java_string_check_utf8 optimize_for go_package \
    cc_generic_services java_generic_services py_generic_services no_standard_descriptor_accessor \
    allow_alias ctype packed jstype deprecated cc_enable_arenas objc_class_prefix \
    csharp_namespace swift_prefix php_class_prefix php_namespace php_metadata_namespace \
    ruby_package map_entry idempotency_level debug_redact retention targets";
const NAME_FIELDS: &[&str] =
    &["name", "package", "type_name", "extendee", "input_type", "output_type"];

/// `None` if `text` is not an encoded descriptor.
pub(super) fn decode(text: &str) -> Option<DynamicMessage> {
    let bytes = BASE64_STANDARD_NO_PAD.decode(text.trim().trim_end_matches('=')).ok()?;
    let mut file =
        DynamicMessage::decode(descriptor_type("FileDescriptorProto")?, &bytes[..]).ok()?;
    let has_content = file.fields().next().is_some();
    file.clear_field_by_name("name");
    file.clear_field_by_name("source_code_info");
    has_content.then_some(file)
}

pub(super) fn convert(descriptor: &DynamicMessage) -> Result<File, String> {
    check(descriptor, 0, &mut 0)?;
    let node = Node(descriptor);
    let mut file = File {
        syntax: Some(node.text("syntax")).filter(|syntax| !syntax.is_empty()),
        package: node.text("package"),
        services: node.children("service").map(service).collect(),
        ..File::default()
    };
    let mut imports: Vec<_> = node.texts("dependency").map(Some).collect();
    let mut take = |index: &Value| imports.get_mut(usize::try_from(index.as_i32()?).ok()?)?.take();
    file.public_imports = node.list("public_dependency").iter().filter_map(&mut take).collect();
    for index in node.list("weak_dependency") {
        take(index);
    }
    file.imports = imports.into_iter().flatten().collect();
    file.body = message(node, file.is_proto3())?;
    Ok(file)
}

/// Bounds the printed text, and rejects names that would print as other syntax.
fn check(message: &DynamicMessage, depth: usize, elements: &mut usize) -> Result<(), String> {
    let is_descriptor = message.descriptor().package_name() == "google.protobuf";
    for (field, value) in message.fields() {
        let name = value.as_str().filter(|_| is_descriptor && NAME_FIELDS.contains(&field.name()));
        if let Some(name) = name.filter(|name| !name.is_empty() && !is_word(name)) {
            return Err(format!("the descriptor has the invalid name {}", excerpt(name)));
        }
    }
    for value in message.fields().map(|it| it.1).chain(message.extensions().map(|it| it.1)) {
        *elements += value.as_list().map_or(0, <[Value]>::len);
        // A field, its options, their metadata and its parameters add four levels.
        if *elements > ELEMENTS_MAX || depth > DEPTH_MAX + 4 {
            return Err(format!(
                "the descriptor exceeds {ELEMENTS_MAX} elements or {DEPTH_MAX} levels of nesting"
            ));
        }
        for child in items(value).iter().filter_map(Value::as_message) {
            check(child, depth + 1, elements)?;
        }
    }
    Ok(())
}

/// Any descriptor message. `prost_types` would drop Confluent's options.
#[derive(Clone, Copy)]
struct Node<'a>(&'a DynamicMessage);

impl<'a> Node<'a> {
    fn get(self, name: &str) -> Option<&'a Value> {
        self.0.fields().find(|(field, _)| field.name() == name).map(|(_, value)| value)
    }

    fn text(self, name: &str) -> String {
        self.texts(name).next().unwrap_or_default()
    }

    fn number(self, name: &str) -> i32 {
        self.get(name).and_then(|value| value.as_i32().or(value.as_enum_number())).unwrap_or(0)
    }

    fn is_set(self, name: &str) -> bool {
        self.get(name) == Some(&Value::Bool(true))
    }

    fn list(self, name: &str) -> &'a [Value] {
        self.get(name).map_or(&[], items)
    }

    fn texts(self, name: &str) -> impl Iterator<Item = String> {
        self.list(name).iter().filter_map(Value::as_str).map(str::to_owned)
    }

    fn children(self, name: &str) -> impl Iterator<Item = Self> {
        self.list(name).iter().filter_map(Value::as_message).map(Node)
    }
}

fn items(value: &Value) -> &[Value] {
    value.as_list().unwrap_or(std::slice::from_ref(value))
}

/// Converts a message, or the top level of a file.
fn message(node: Node<'_>, is_proto3: bool) -> Result<Message, String> {
    let block = |name| FieldBlock { name, ..FieldBlock::default() };
    let mut oneofs: Vec<_> = node.children("oneof_decl").map(|it| block(it.text("name"))).collect();
    let mut fields = Vec::new();
    for node in node.children("field") {
        let field = field(node, is_proto3);
        if node.get("oneof_index").is_none() || node.is_set("proto3_optional") {
            fields.push(field);
            continue;
        }
        let oneof =
            usize::try_from(node.number("oneof_index")).ok().and_then(|i| oneofs.get_mut(i));
        let oneof = oneof.ok_or_else(|| format!("the oneof of {} is not declared", field.name))?;
        oneof.fields.push(Field { label: None, ..field });
    }
    oneofs.retain(|oneof| !oneof.fields.is_empty());
    let mut extends = IndexMap::new();
    for node in node.children("extension") {
        let extend = extends.entry(node.text("extendee"));
        extend.or_insert_with(|| block(node.text("extendee"))).fields.push(field(node, is_proto3));
    }
    let messages = node.children("message_type").chain(node.children("nested_type"));
    Ok(Message {
        name: node.text("name"),
        options: options(node),
        reserved: reserved(node, 1),
        fields,
        oneofs,
        extension_ranges: node.children("extension_range").map(|it| range(it, 1)).collect(),
        extends: extends.into_values().collect(),
        messages: messages.map(|it| message(it, is_proto3)).collect::<Result<_, _>>()?,
        enums: node.children("enum_type").map(enumeration).collect(),
    })
}

fn field(node: Node<'_>, is_proto3: bool) -> Field {
    let label = match Label::try_from(node.number("label")) {
        Ok(Label::Repeated) => Some("repeated"),
        _ if is_proto3 && !node.is_set("proto3_optional") => None,
        Ok(Label::Required) => Some("required"),
        _ => Some("optional"),
    };
    let mut type_name = node.text("type_name");
    if let (true, Ok(scalar)) = (type_name.is_empty(), Type::try_from(node.number("type"))) {
        type_name = scalar.as_str_name().trim_start_matches("TYPE_").to_lowercase();
    }
    let mut options = options(node);
    options.extend(node.texts("default_value").filter(|_| !is_proto3).map(|text| {
        let is_bare = type_name != "string" && is_word(&text);
        // A descriptor holds bytes in their escaped form.
        let bytes = (type_name == "bytes").then(|| unescape(&text)).flatten();
        let value =
            if is_bare { Literal::Word(text) } else { Literal::Text(bytes.unwrap_or(text)) };
        Setting::new("default", value)
    }));
    options.extend(node.texts("json_name").map(|it| Setting::new("json_name", Literal::Text(it))));
    let (name, number) = (node.text("name"), node.number("number"));
    Field { label, type_name, name, number, options, ..Field::default() }
}

fn unescape(text: &str) -> Option<String> {
    Scanner::new(&format!("\"{text}\""), &mut 0).string().ok()
}

fn enumeration(node: Node<'_>) -> Enum {
    let constants = node.children("value").map(|value| Constant {
        name: value.text("name"),
        number: value.number("number"),
        options: options(value),
    });
    Enum {
        name: node.text("name"),
        options: options(node),
        reserved: reserved(node, 0),
        constants: constants.collect(),
    }
}

fn reserved(node: Node<'_>, end_offset: i32) -> Vec<Ranges> {
    let names = node.texts("reserved_name");
    let names = names.map(|name| Ranges { items: vec![Range::Name(name)], options: Vec::new() });
    node.children("reserved_range").map(|it| range(it, end_offset)).chain(names).collect()
}

/// `end_offset` is 1 in messages, whose ranges exclude their end, and 0 in enums.
fn range(node: Node<'_>, end_offset: i32) -> Ranges {
    let (first, last) = (node.number("start"), node.number("end").saturating_sub(end_offset));
    let items = vec![Range::Numbers(first, (last != first).then_some(last))];
    Ranges { items, options: Vec::new() }
}

fn service(node: Node<'_>) -> Service {
    let methods = node.children("method").map(|method| {
        let argument = |stream, name| Argument {
            is_stream: method.is_set(stream),
            type_name: method.text(name),
        };
        Method {
            name: method.text("name"),
            request: argument("client_streaming", "input_type"),
            response: argument("server_streaming", "output_type"),
            options: options(method),
        }
    });
    Service { name: node.text("name"), options: options(node), methods: methods.collect() }
}

fn options(node: Node<'_>) -> Vec<Setting> {
    let Some(Node(options)) = node.children("options").next() else { return Vec::new() };
    let present: Vec<_> = options.fields().collect();
    let mut settings = Vec::new();
    for name in STANDARD_OPTIONS.split(' ') {
        if let Some((field, value)) = present.iter().find(|(field, _)| field.name() == name) {
            let values = items(value).iter().map(|value| literal(value, &field.kind()));
            settings.extend(values.map(|value| Setting::new(name, value)));
        }
    }
    for (extension, value) in options.extensions() {
        let value = literal(value, &extension.kind());
        if value != Literal::Map(IndexMap::new()) {
            settings.push(Setting::new(format!("({})", extension.full_name()), value));
        }
    }
    settings
}

fn literal(value: &Value, kind: &Kind) -> Literal {
    match value {
        Value::String(text) => Literal::Text(text.clone()),
        Value::List(items) => Literal::List(items.iter().map(|it| literal(it, kind)).collect()),
        Value::EnumNumber(number) => {
            let constant = kind.as_enum().and_then(|values| values.get_value(*number));
            Literal::Word(constant.map_or_else(|| number.to_string(), |it| it.name().to_owned()))
        }
        Value::Message(message) => {
            let mut entries: IndexMap<_, _> = message
                .fields()
                .map(|(field, value)| (field.name().to_owned(), literal(value, &field.kind())))
                .collect();
            // Confluent prints the parameters of a decimal with the value first.
            if matches!(Node(message).text("key").as_str(), "precision" | "scale") {
                entries.reverse();
            }
            Literal::Map(entries)
        }
        other => Literal::Word(other.to_string()),
    }
}
