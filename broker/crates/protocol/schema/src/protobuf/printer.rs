//! Prints a syntax tree as Confluent Schema Registry stores it.
//!
//! Statements are spelled as by Square Wire. Comments are dropped, and each kind of member forms
//! one section of its block.

use std::fmt::Write;

use super::scanner::is_word;
use super::tree::{
    Argument, Enum, Field, FieldBlock, File, Literal, Message, Method, NUMBER_MAX, Range, Ranges,
    Service, Setting,
};

pub(super) fn print(file: &File) -> String {
    let mut text = each(&file.syntax, |syntax| format!("syntax = {};\n", quote(syntax)));
    if !file.package.is_empty() {
        _ = writeln!(text, "package {};", file.package);
    }
    let sections = [
        each(&file.imports, |path| format!("import {};\n", quote(path)))
            + &each(&file.public_imports, |path| format!("import public {};\n", quote(path))),
        each(&file.body.options, option_statement),
        types(&file.body),
        each(&file.body.extends, |extend| field_block("extend", extend)),
        each(&file.services, service),
    ];
    for section in sections.iter().filter(|section| !section.is_empty()) {
        _ = write!(text, "\n{section}");
    }
    text
}

/// Prints a value in the Protobuf text format.
pub(super) fn literal(value: &Literal) -> String {
    match value {
        Literal::Word(word) => word.clone(),
        Literal::Text(text) => quote(text),
        Literal::List(items) => format!("[\n{}]", separated(items.iter().map(literal))),
        Literal::Map(entries) => {
            let entries = entries.iter().map(|(key, value)| format!("{key}: {}", literal(value)));
            format!("{{\n{}}}", separated(entries))
        }
    }
}

fn types(scope: &Message) -> String {
    each(&scope.messages, |nested| format!("message {} {}\n", nested.name, message_body(nested)))
        + &each(&scope.enums, enumeration)
}

fn message_body(message: &Message) -> String {
    let (fields, groups) = fields_and_groups(&message.fields);
    braces(&[
        each(&message.reserved, |reserved| ranges("reserved", reserved)),
        each(&message.options, option_statement),
        fields,
        each(&message.oneofs, |oneof| field_block("oneof", oneof)),
        groups,
        each(&message.extension_ranges, |extensions| ranges("extensions", extensions)),
        each(&message.extends, |extend| field_block("extend", extend)),
        types(message),
    ])
}

fn field_block(keyword: &str, block: &FieldBlock) -> String {
    let (fields, groups) = fields_and_groups(&block.fields);
    let body = braces(&[each(&block.options, option_statement), fields, groups]);
    format!("{keyword} {} {body}\n", block.name)
}

fn fields_and_groups(all: &[Field]) -> (String, String) {
    let (fields, groups): (Vec<_>, Vec<_>) = all.iter().partition(|field| field.group.is_none());
    (each(fields, field), each(groups, field))
}

fn field(field: &Field) -> String {
    let Field { type_name, name, number, .. } = field;
    let label = each(field.label, |label| format!("{label} "));
    let full_type = match &field.key_type {
        Some(key) => format!("map<{key}, {type_name}>"),
        None => type_name.clone(),
    };
    let options = option_list(field.options.iter().map(|option| match &option.value {
        // Wire never quotes these. Values that would then be unreadable keep their quotes.
        Literal::Text(text) if type_name == "bytes" && is_default(option) && is_word(text) => {
            format!("default = {text}")
        }
        _ => setting(option),
    }));
    let end = match &field.group {
        Some(group) => format!(" {}", message_body(group)),
        None => ";".to_owned(),
    };
    format!("{label}{full_type} {name} = {number}{options}{end}\n")
}

fn is_default(option: &Setting) -> bool {
    option.name == "default" && option.path.is_empty()
}

fn enumeration(enumeration: &Enum) -> String {
    let members = each(&enumeration.reserved, |reserved| ranges("reserved", reserved))
        + &each(&enumeration.options, option_statement)
        + &each(&enumeration.constants, |constant| {
            let options = option_list(constant.options.iter().map(setting));
            format!("{} = {}{options};\n", constant.name, constant.number)
        });
    format!("enum {} {}\n", enumeration.name, braces(&[members]))
}

fn ranges(keyword: &str, ranges: &Ranges) -> String {
    let items = ranges.items.iter().map(|range| match range {
        Range::Numbers(only, None) => only.to_string(),
        Range::Numbers(first, Some(NUMBER_MAX..)) => format!("{first} to max"),
        Range::Numbers(first, Some(last)) => format!("{first} to {last}"),
        Range::Name(name) => quote(name),
    });
    let options = option_list(ranges.options.iter().map(setting));
    format!("{keyword} {}{options};\n", items.collect::<Vec<_>>().join(", "))
}

fn service(service: &Service) -> String {
    let body = braces(&[each(&service.options, option_statement), each(&service.methods, method)]);
    format!("service {} {body}\n", service.name)
}

fn method(method: &Method) -> String {
    let argument = |Argument { is_stream, type_name }: &Argument| {
        format!("({}{type_name})", if *is_stream { "stream " } else { "" })
    };
    let (request, response) = (argument(&method.request), argument(&method.response));
    let mut text = format!("rpc {} {request} returns {response}", method.name);
    if !method.options.is_empty() {
        _ = write!(text, " {}", braces(&[each(&method.options, option_statement)]));
    }
    text + ";\n"
}

fn option_statement(option: &Setting) -> String {
    format!("option {};\n", setting(option))
}

fn setting(option: &Setting) -> String {
    let value = match &option.value {
        Literal::List(items) => brackets(items.iter().map(literal)),
        other => literal(other),
    };
    format!("{}{} = {value}", option.name, each(&option.path, |part| format!(".{part}")))
}

fn option_list(options: impl ExactSizeIterator<Item = String>) -> String {
    if options.len() == 0 { String::new() } else { format!(" {}", brackets(options)) }
}

fn brackets(items: impl ExactSizeIterator<Item = String>) -> String {
    if items.len() == 1 {
        format!("[{}]", items.collect::<String>())
    } else {
        format!("[\n{}]", separated(items))
    }
}

fn braces(sections: &[String]) -> String {
    let sections = sections.iter().filter(|section| !section.is_empty());
    format!("{{{}}}", each(sections, |section| format!("\n{}", indent(section))))
}

fn separated(items: impl Iterator<Item = String>) -> String {
    indent(&items.collect::<Vec<_>>().join(",\n"))
}

/// Indents blank lines too: their trailing spaces are part of the canonical text.
fn indent(text: &str) -> String {
    text.lines().flat_map(|line| ["  ", line, "\n"]).collect()
}

fn each<T>(items: impl IntoIterator<Item = T>, print: impl Fn(T) -> String) -> String {
    items.into_iter().map(print).collect()
}

fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.chars() {
        match c {
            '\x07' => quoted.push_str("\\a"),
            '\x08' => quoted.push_str("\\b"),
            '\x0b' => quoted.push_str("\\v"),
            '\x0c' => quoted.push_str("\\f"),
            '\n' | '\r' | '\t' | '\\' | '\'' | '"' => quoted.extend(c.escape_default()),
            _ => quoted.push(c),
        }
    }
    quoted + "\""
}
