mod evolution;
mod records;
mod text;

use super::ProtobufSchema;
use crate::format::Dependency;

fn parse(text: &str) -> ProtobufSchema {
    ProtobufSchema::parse(text, &[]).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn proto3(body: &str) -> ProtobufSchema {
    parse(&format!("syntax = 'proto3'; {body}"))
}

fn reference(name: &str, text: &str) -> Dependency {
    Dependency { name: name.to_owned(), text: text.to_owned() }
}
