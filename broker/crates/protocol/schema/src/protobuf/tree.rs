//! The syntax tree of a `.proto` file.
//!
//! Canonical text depends on details that a descriptor loses: the spelling of numbers and type
//! names, the grouping of ranges, and options whose definitions are unavailable.

use indexmap::IndexMap;

/// The largest field number, spelled `max` in a range.
pub(super) const NUMBER_MAX: i32 = (1 << 29) - 1;

/// The scalar types that are valid map keys.
pub(super) const KEY_TYPES: &[&str] = &[
    "bool", "string", "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32",
    "fixed64", "sfixed32", "sfixed64",
];

#[derive(Clone, Debug, Default)]
pub(super) struct File {
    pub(super) syntax: Option<String>,
    /// Empty if the file declares none.
    pub(super) package: String,
    pub(super) imports: Vec<String>,
    pub(super) public_imports: Vec<String>,
    /// The top level, which has only options, messages, enums and `extend` blocks.
    pub(super) body: Message,
    pub(super) services: Vec<Service>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Message {
    pub(super) name: String,
    pub(super) options: Vec<Setting>,
    pub(super) reserved: Vec<Ranges>,
    pub(super) fields: Vec<Field>,
    pub(super) oneofs: Vec<FieldBlock>,
    pub(super) extension_ranges: Vec<Ranges>,
    pub(super) extends: Vec<FieldBlock>,
    pub(super) messages: Vec<Message>,
    pub(super) enums: Vec<Enum>,
}

/// A `oneof` or an `extend` block.
#[derive(Clone, Debug, Default)]
pub(super) struct FieldBlock {
    pub(super) name: String,
    pub(super) options: Vec<Setting>,
    pub(super) fields: Vec<Field>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Field {
    pub(super) label: Option<&'static str>,
    /// Set for a map, whose value type is `type_name`.
    pub(super) key_type: Option<String>,
    pub(super) type_name: String,
    pub(super) name: String,
    pub(super) number: i32,
    /// Includes `default` and `json_name`.
    pub(super) options: Vec<Setting>,
    pub(super) group: Option<Box<Message>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Enum {
    pub(super) name: String,
    pub(super) options: Vec<Setting>,
    pub(super) reserved: Vec<Ranges>,
    pub(super) constants: Vec<Constant>,
}

#[derive(Clone, Debug)]
pub(super) struct Constant {
    pub(super) name: String,
    pub(super) number: i32,
    pub(super) options: Vec<Setting>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Service {
    pub(super) name: String,
    pub(super) options: Vec<Setting>,
    pub(super) methods: Vec<Method>,
}

#[derive(Clone, Debug)]
pub(super) struct Method {
    pub(super) name: String,
    pub(super) request: Argument,
    pub(super) response: Argument,
    pub(super) options: Vec<Setting>,
}

#[derive(Clone, Debug)]
pub(super) struct Argument {
    pub(super) is_stream: bool,
    pub(super) type_name: String,
}

/// One `reserved` or `extensions` statement.
#[derive(Clone, Debug)]
pub(super) struct Ranges {
    pub(super) items: Vec<Range>,
    pub(super) options: Vec<Setting>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Range {
    /// The first number, and the last (inclusive) if `to` follows.
    Numbers(i32, Option<i32>),
    Name(String),
}

/// A Protobuf option: `name.path = value`. Extension names keep their parentheses.
#[derive(Clone, Debug)]
pub(super) struct Setting {
    pub(super) name: String,
    pub(super) path: Vec<String>,
    pub(super) value: Literal,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Literal {
    /// A number, boolean or enum constant, as spelled in the source.
    Word(String),
    Text(String),
    List(Vec<Literal>),
    Map(IndexMap<String, Literal>),
}

/// Receives an element's options type (such as `FieldOptions`), full name and options.
type OptionsVisitor<'a> = dyn FnMut(&'static str, &str, &mut Vec<Setting>) + 'a;

impl File {
    pub(super) fn is_proto3(&self) -> bool {
        self.syntax.as_deref() == Some("proto3")
    }

    /// Visits the top level and then every message and group, with its full name.
    pub(super) fn visit_scopes(&mut self, visit: &mut dyn FnMut(&str, &mut Message)) {
        self.body.visit(&self.package, visit);
    }

    pub(super) fn visit_options(&mut self, visit: &mut OptionsVisitor<'_>) {
        self.visit_scopes(&mut |scope, message| {
            let kind = if message.name.is_empty() { "FileOptions" } else { "MessageOptions" };
            visit(kind, scope, &mut message.options);
            for field in message.all_fields() {
                visit("FieldOptions", &qualify(scope, &field.name), &mut field.options);
            }
            for oneof in &mut message.oneofs {
                visit("OneofOptions", &qualify(scope, &oneof.name), &mut oneof.options);
            }
            for ranges in &mut message.extension_ranges {
                visit("ExtensionRangeOptions", scope, &mut ranges.options);
            }
            for enumeration in &mut message.enums {
                let scope = qualify(scope, &enumeration.name);
                visit("EnumOptions", &scope, &mut enumeration.options);
                for Constant { name, options, .. } in &mut enumeration.constants {
                    visit("EnumValueOptions", &qualify(&scope, name), options);
                }
            }
        });
        for service in &mut self.services {
            let scope = qualify(&self.package, &service.name);
            visit("ServiceOptions", &scope, &mut service.options);
            for method in &mut service.methods {
                visit("MethodOptions", &qualify(&scope, &method.name), &mut method.options);
            }
        }
    }
}

impl Message {
    /// The fields declared in this scope, including those of `oneof` and `extend` blocks.
    pub(super) fn all_fields(&mut self) -> impl Iterator<Item = &mut Field> {
        let blocks = self.oneofs.iter_mut().chain(&mut self.extends);
        self.fields.iter_mut().chain(blocks.flat_map(|block| &mut block.fields))
    }

    pub(super) fn is_map_entry(&self) -> bool {
        flag(&self.options, "map_entry") == Some(true)
    }

    fn visit(&mut self, scope: &str, visit: &mut dyn FnMut(&str, &mut Message)) {
        visit(scope, self);
        for group in self.all_fields().filter_map(|field| field.group.as_mut()) {
            group.visit(&qualify(scope, &group.name), visit);
        }
        for nested in &mut self.messages {
            nested.visit(&qualify(scope, &nested.name), visit);
        }
    }
}

impl Setting {
    pub(super) fn new(name: impl Into<String>, value: Literal) -> Self {
        Self { name: name.into(), path: Vec::new(), value }
    }

    /// The value with the path folded in: `(a).b = 1` has the value `{b: 1}`.
    pub(super) fn folded_value(&self) -> Literal {
        self.path.iter().rev().fold(self.value.clone(), |value, part| {
            Literal::Map(IndexMap::from([(text_format_name(part), value)]))
        })
    }
}

impl Literal {
    /// Adds another occurrence of a repeated field.
    pub(super) fn append(&mut self, other: Self) {
        let items = |literal| match literal {
            Self::List(items) => items,
            single => vec![single],
        };
        let mut all = items(std::mem::replace(self, Self::List(Vec::new())));
        all.extend(items(other));
        *self = Self::List(all);
    }
}

/// The value of a boolean option.
pub(super) fn flag(options: &[Setting], name: &str) -> Option<bool> {
    match &options.iter().find(|option| option.name == name)?.value {
        Literal::Word(word) | Literal::Text(word) => word.parse().ok(),
        _ => None,
    }
}

/// The name inside the parentheses of a custom option.
pub(super) fn extension_name(name: &str) -> Option<&str> {
    name.strip_prefix('(')?.strip_suffix(')')
}

/// An option name as the key of a message literal, where extensions have brackets.
pub(super) fn text_format_name(name: &str) -> String {
    extension_name(name)
        .map_or_else(|| name.to_owned(), |name| format!("[{}]", name.trim_start_matches('.')))
}

pub(super) fn qualify(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") }
}
