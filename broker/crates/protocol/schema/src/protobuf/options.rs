//! Parses options and their values without interpreting them.

use indexmap::IndexMap;
use indexmap::map::Entry;

use super::scanner::Scanner;
use super::tree::{Literal, Setting};

const DEPTH_MAX: usize = 16;

/// Parses what follows the keyword `option`.
pub(super) fn statement(input: &mut Scanner<'_>) -> Result<Setting, String> {
    let setting = setting(input)?;
    input.require(';')?;
    Ok(setting)
}

/// Parses `[a = 1, b = 2]`, if present.
pub(super) fn list(input: &mut Scanner<'_>) -> Result<Vec<Setting>, String> {
    let mut settings = Vec::new();
    if input.accept('[') {
        settings.push(setting(input)?);
        while input.accept(',') {
            settings.push(setting(input)?);
        }
        input.require(']')?;
    }
    Ok(settings)
}

fn setting(input: &mut Scanner<'_>) -> Result<Setting, String> {
    let name = name_part(input)?;
    let mut path = Vec::new();
    while input.accept('.') {
        input.count_element()?;
        path.push(name_part(input)?);
    }
    input.require('=')?;
    let value = literal(input, path.len())?;
    Ok(Setting { name, path, value })
}

fn name_part(input: &mut Scanner<'_>) -> Result<String, String> {
    if !input.accept('(') {
        return input.identifier();
    }
    let name = input.type_name()?;
    input.require(')')?;
    Ok(format!("({name})"))
}

fn literal(input: &mut Scanner<'_>, depth: usize) -> Result<Literal, String> {
    input.count_element()?;
    if depth > DEPTH_MAX {
        return Err(input.error(format_args!("an option is nested deeper than {DEPTH_MAX} levels")));
    }
    if input.accept('{') {
        map(input, '}', depth)
    } else if input.accept('<') {
        map(input, '>', depth)
    } else if input.accept('[') {
        let mut items = Vec::new();
        while !input.accept(']') {
            // Repeated keys are printed as a list, which must not add to the depth.
            let is_nested = input.peek() == Some('[');
            items.push(literal(input, depth + usize::from(is_nested))?);
            if input.peek() != Some(']') {
                input.require(',')?;
            }
        }
        Ok(Literal::List(items))
    } else if input.is_at_string() {
        input.string().map(Literal::Text)
    } else {
        input.word("an option value").map(Literal::Word)
    }
}

fn map(input: &mut Scanner<'_>, closing: char, depth: usize) -> Result<Literal, String> {
    let mut entries = IndexMap::<String, Literal>::new();
    while !input.accept(closing) {
        let key = key(input)?;
        if !matches!(input.peek(), Some('{' | '<' | '[')) {
            input.require(':')?;
        }
        let value = literal(input, depth + 1)?;
        match entries.entry(key) {
            Entry::Occupied(entry) => entry.into_mut().append(value),
            Entry::Vacant(entry) => _ = entry.insert(value),
        }
        if !input.accept(',') {
            input.accept(';');
        }
    }
    Ok(Literal::Map(entries))
}

fn key(input: &mut Scanner<'_>) -> Result<String, String> {
    if !input.accept('[') {
        return input.word("a field name");
    }
    let mut name = input.type_name()?;
    if input.accept('/') {
        name = format!("{name}/{}", input.type_name()?);
    }
    input.require(']')?;
    Ok(format!("[{name}]"))
}
