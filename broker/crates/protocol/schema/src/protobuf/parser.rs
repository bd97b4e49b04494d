//! Parses `.proto` text into a syntax tree, and enforces the limits that protect the linker.

use super::options;
use super::scanner::Scanner;
use super::tree::{
    Argument, Constant, Enum, Field, FieldBlock, File, KEY_TYPES, Literal, Message, Method,
    NUMBER_MAX, Range, Ranges, Service,
};

/// Nested blocks, as many as protoc allows for messages.
pub(super) const DEPTH_MAX: usize = 31;
/// Number ranges of one type. The linker compares each with every field.
const RANGES_MAX: usize = 1000;
/// Ranges that share options. Normalization copies the options to each.
const RANGES_WITH_OPTIONS_MAX: usize = 16;

type Result<T> = std::result::Result<T, String>;

/// Parses one file and adds its elements to the count.
pub(super) fn parse(text: &str, elements: &mut usize) -> Result<File> {
    Parser { input: Scanner::new(text, elements), depth: 0, scope_bytes: 0 }.file()
}

struct Parser<'a> {
    input: Scanner<'a>,
    depth: usize,
    scope_bytes: usize,
}

impl Parser<'_> {
    fn file(&mut self) -> Result<File> {
        let mut file = File { syntax: self.syntax()?, ..File::default() };
        while self.input.peek().is_some() {
            self.input.count_element()?;
            if file.package.is_empty() && self.input.keyword("package") {
                if self.input.peek() == Some('.') {
                    return Err(self.input.unexpected("a package name"));
                }
                file.package = self.input.type_name()?;
                self.input.require(';')?;
            } else if self.input.keyword("import") {
                if self.input.keyword("public") {
                    file.public_imports.push(self.input.string()?);
                } else if self.input.keyword("weak") {
                    // Canonical text omits weak imports.
                    self.input.string()?;
                } else {
                    file.imports.push(self.input.string()?);
                }
                self.input.require(';')?;
            } else if self.input.keyword("service") {
                file.services.push(self.service()?);
            } else if !self.input.accept(';') && !self.definition(&mut file.body)? {
                return Err(self.input.unexpected("a declaration such as 'message' or 'import'"));
            }
        }
        Ok(file)
    }

    fn syntax(&mut self) -> Result<Option<String>> {
        let advice = "use syntax \"proto2\" or \"proto3\"";
        if self.input.keyword("edition") {
            return Err(self.input.error(format_args!("editions are not supported; {advice}")));
        }
        if !self.input.keyword("syntax") {
            return Ok(None);
        }
        self.input.require('=')?;
        let syntax = self.input.string()?;
        if syntax != "proto2" && syntax != "proto3" {
            return Err(self.input.error(format_args!("unknown syntax; {advice}")));
        }
        self.input.require(';')?;
        Ok(Some(syntax))
    }

    /// Parses a statement that both files and messages allow, if one is next.
    fn definition(&mut self, scope: &mut Message) -> Result<bool> {
        if self.input.keyword("option") {
            scope.options.push(options::statement(&mut self.input)?);
        } else if self.input.keyword("message") {
            let name = self.input.identifier()?;
            scope.messages.push(self.message(name)?);
        } else if self.input.keyword("enum") {
            scope.enums.push(self.enumeration()?);
        } else if self.input.keyword("extend") {
            let mut extend = FieldBlock { name: self.input.type_name()?, ..FieldBlock::default() };
            self.block(|parser| parser.field().map(|field| extend.fields.push(field)))?;
            scope.extends.push(extend);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn message(&mut self, name: String) -> Result<Message> {
        self.scope_bytes += name.len();
        self.input.check_name_length(self.scope_bytes)?;
        let mut message = Message { name, ..Message::default() };
        self.block(|parser| {
            if parser.input.keyword("reserved") {
                message.reserved.push(parser.ranges()?);
            } else if parser.input.keyword("extensions") {
                message.extension_ranges.push(parser.ranges()?);
            } else if parser.input.keyword("oneof") {
                message.oneofs.push(parser.oneof()?);
            } else if !parser.definition(&mut message)? {
                message.fields.push(parser.field()?);
            }
            Ok(())
        })?;
        self.scope_bytes -= message.name.len();
        check_ranges(&message.name, message.reserved.iter().chain(&message.extension_ranges))?;
        check_map_entry(&message)?;
        Ok(message)
    }

    fn oneof(&mut self) -> Result<FieldBlock> {
        let mut oneof = FieldBlock { name: self.input.identifier()?, ..FieldBlock::default() };
        self.block(|parser| {
            if parser.input.keyword("option") {
                oneof.options.push(options::statement(&mut parser.input)?);
            } else {
                oneof.fields.push(parser.field()?);
            }
            Ok(())
        })?;
        Ok(oneof)
    }

    fn field(&mut self) -> Result<Field> {
        let input = &mut self.input;
        let label = ["optional", "required", "repeated"].into_iter().find(|l| input.keyword(l));
        let mut field = Field { label, type_name: input.type_name()?, ..Field::default() };
        if field.type_name == "map" && input.accept('<') {
            field.key_type = Some(input.type_name()?);
            input.require(',')?;
            field.type_name = input.type_name()?;
            input.require('>')?;
        }
        field.name = input.identifier()?;
        input.require('=')?;
        field.number = input.integer()?;
        field.options = options::list(input)?;
        field.options.sort_by_key(|option| (option.name == "json_name", option.name == "default"));
        let is_text = matches!(field.type_name.as_str(), "string" | "bytes");
        for option in field.options.iter_mut().filter(|option| option.name == "default") {
            // Canonical text has unquoted defaults for bytes.
            if let (true, Literal::Word(word)) = (is_text, &option.value) {
                option.value = Literal::Text(word.clone());
            }
        }
        if field.type_name == "group" && field.key_type.is_none() {
            let group = self.message(field.name.clone())?;
            if group.is_map_entry() {
                return Err(format!("group {} cannot be a map entry", group.name));
            }
            field.group = Some(Box::new(group));
        } else {
            input.require(';')?;
        }
        Ok(field)
    }

    fn enumeration(&mut self) -> Result<Enum> {
        let mut result = Enum { name: self.input.identifier()?, ..Enum::default() };
        self.block(|parser| {
            let input = &mut parser.input;
            if input.keyword("option") {
                result.options.push(options::statement(input)?);
            } else if input.keyword("reserved") {
                result.reserved.push(parser.ranges()?);
            } else {
                let name = input.identifier()?;
                input.require('=')?;
                let number = input.integer()?;
                result.constants.push(Constant { name, number, options: options::list(input)? });
                input.require(';')?;
            }
            Ok(())
        })?;
        check_ranges(&result.name, result.reserved.iter())?;
        Ok(result)
    }

    fn ranges(&mut self) -> Result<Ranges> {
        let mut items = vec![self.range()?];
        while self.input.accept(',') {
            self.input.count_element()?;
            items.push(self.range()?);
        }
        let options = options::list(&mut self.input)?;
        if !options.is_empty() && items.len() > RANGES_WITH_OPTIONS_MAX {
            return Err(self.input.error(format_args!(
                "more than {RANGES_WITH_OPTIONS_MAX} ranges share options; split the statement"
            )));
        }
        self.input.require(';')?;
        Ok(Ranges { items, options })
    }

    fn range(&mut self) -> Result<Range> {
        if self.input.is_at_string() {
            return self.input.string().map(Range::Name);
        }
        let first = self.input.integer()?;
        if !self.input.keyword("to") {
            return Ok(Range::Numbers(first, None));
        }
        let last = if self.input.keyword("max") { NUMBER_MAX } else { self.input.integer()? };
        // Canonical text has `max` for any larger number too, which is `i32::MAX` in an enum.
        Ok(Range::Numbers(first, Some(if last >= NUMBER_MAX { i32::MAX } else { last })))
    }

    fn service(&mut self) -> Result<Service> {
        let mut service = Service { name: self.input.identifier()?, ..Service::default() };
        self.block(|parser| {
            if parser.input.keyword("option") {
                service.options.push(options::statement(&mut parser.input)?);
            } else {
                service.methods.push(parser.method()?);
            }
            Ok(())
        })?;
        Ok(service)
    }

    fn method(&mut self) -> Result<Method> {
        self.require_keyword("rpc")?;
        let name = self.input.identifier()?;
        let request = self.argument()?;
        self.require_keyword("returns")?;
        let mut method = Method { name, request, response: self.argument()?, options: Vec::new() };
        if !self.input.accept(';') {
            self.block(|parser| {
                parser.require_keyword("option")?;
                options::statement(&mut parser.input).map(|option| method.options.push(option))
            })?;
        }
        Ok(method)
    }

    fn argument(&mut self) -> Result<Argument> {
        self.input.require('(')?;
        let is_stream = self.input.keyword("stream");
        let type_name = self.input.type_name()?;
        self.input.require(')')?;
        Ok(Argument { is_stream, type_name })
    }

    fn block(&mut self, mut statement: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        if self.depth == DEPTH_MAX {
            return Err(self.input.error(format_args!(
                "blocks are nested deeper than {DEPTH_MAX} levels; move types to the top level"
            )));
        }
        self.input.require('{')?;
        self.depth += 1;
        while self.input.peek().is_some_and(|next| next != '}') {
            if !self.input.accept(';') {
                self.input.count_element()?;
                statement(self)?;
            }
        }
        self.depth -= 1;
        self.input.require('}')
    }

    fn require_keyword(&mut self, keyword: &str) -> Result<()> {
        if self.input.keyword(keyword) {
            return Ok(());
        }
        Err(self.input.unexpected(format_args!("'{keyword}'")))
    }
}

fn check_ranges<'a>(name: &str, statements: impl Iterator<Item = &'a Ranges>) -> Result<()> {
    let bounds = |range: &Range| match *range {
        Range::Numbers(first, last) => Some((first, last.unwrap_or(first))),
        Range::Name(_) => None,
    };
    let mut ranges: Vec<_> = statements.flat_map(|s| &s.items).filter_map(bounds).collect();
    if ranges.len() > RANGES_MAX {
        return Err(format!("{name} has more than {RANGES_MAX} number ranges; merge them"));
    }
    if let Some((first, last)) = ranges.iter().find(|(first, last)| first > last) {
        return Err(format!("the range {first} to {last} of {name} ends before it starts"));
    }
    ranges.sort_unstable();
    match ranges.windows(2).find(|pair| pair[1].0 <= pair[0].1) {
        Some(pair) => Err(format!("ranges of {name} overlap at {}; merge them", pair[1].0)),
        None => Ok(()),
    }
}

/// Text printed from a descriptor spells out map entries. prost-reflect panics on malformed ones.
fn check_map_entry(message: &Message) -> Result<()> {
    let find = |number| {
        message.fields.iter().find(|field| {
            let is_plain = field.key_type.is_none() && field.group.is_none();
            field.number == number && is_plain && matches!(field.label, None | Some("optional"))
        })
    };
    let is_valid = message.fields.len() == 2
        && find(1).is_some_and(|key| KEY_TYPES.contains(&key.type_name.as_str()))
        && find(2).is_some()
        && message.oneofs.is_empty()
        && message.messages.is_empty()
        && message.enums.is_empty();
    if message.is_map_entry() && !is_valid {
        return Err(format!("{} is not a valid map entry; use map<key, value>", message.name));
    }
    Ok(())
}
