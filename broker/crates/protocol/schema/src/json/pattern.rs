//! ECMA-262 patterns, with bounds on memory and matching time.

mod automaton;

pub(super) use self::automaton::{Pattern, Scratch};
use crate::error::SchemaError;
use crate::limits::Budget;

const PATTERN_BYTES_MAX: usize = 4096;
const NESTING_MAX: u32 = 50;
/// Unicode properties such as `\p{L}`. The parser expands each to as much as 8 KiB.
const PROPERTIES_MAX: usize = 128;
const STEPS_PER_PROPERTY: usize = 64;

/// `None` if the pattern is too large or has unsupported syntax, such as lookaround.
pub(super) fn compile(source: &str, budget: &mut Budget) -> Result<Option<Pattern>, SchemaError> {
    let properties = source.matches(r"\p").count() + source.matches(r"\P").count();
    let Some(text) = translate(source).filter(|_| properties <= PROPERTIES_MAX) else {
        return Ok(None);
    };
    budget.spend(text.len() + properties * STEPS_PER_PROPERTY)?;
    let mut parser = regex_syntax::ParserBuilder::new().nest_limit(NESTING_MAX).build();
    let Ok(syntax) = parser.parse(&text) else { return Ok(None) };
    let (pattern, expressions) = Pattern::build(&syntax);
    budget.spend((expressions + pattern.as_ref().map_or(0, Pattern::retained_bytes)) / 8)?;
    Ok(pattern)
}

fn translate(source: &str) -> Option<String> {
    if source.len() > PATTERN_BYTES_MAX {
        return None;
    }
    let (mut text, mut is_in_class) = (String::new(), false);
    let mut rest = source.chars();
    while let Some(character) = rest.next() {
        match character {
            '\\' => match rest.next()? {
                'd' => text.push_str("[0-9]"),
                'D' => text.push_str("[^0-9]"),
                'w' => text.push_str("[0-9A-Za-z_]"),
                'W' => text.push_str("[^0-9A-Za-z_]"),
                's' => text.push_str(r"[\t-\r\p{Z}\uFEFF]"),
                'S' => text.push_str(r"[^\t-\r\p{Z}\uFEFF]"),
                'b' if is_in_class => text.push('\x08'),
                'b' => text.push_str(r"(?-u:\b)"),
                'c' => {
                    let letter = rest.next().filter(char::is_ascii_alphabetic)?;
                    text.push(char::from(letter as u8 % 32));
                }
                literal @ ('a' | '<' | '>') => text.push(literal),
                other => text.extend(['\\', other]),
            },
            // Set operators in `regex-syntax`.
            '[' | '&' | '~' if is_in_class => text.extend(['\\', character]),
            '-' if is_in_class && rest.as_str().starts_with('-') => return None,
            // A class such as `\d` cannot end a range.
            '-' if is_in_class && starts_with_class(rest.as_str()) => text.push_str(r"\-"),
            // The crate would read this bracket as a member of the class.
            '[' if ["]", "^]"].iter().any(|it| rest.as_str().starts_with(it)) => return None,
            '[' | ']' => {
                is_in_class = character == '[';
                text.push(character);
            }
            // Excludes inline flags: no size limit bounds the time of case folding.
            '(' if !is_in_class && is_special_group(rest.as_str()) => return None,
            _ => text.push(character),
        }
    }
    Some(text)
}

fn starts_with_class(text: &str) -> bool {
    text.strip_prefix('\\').is_some_and(|it| it.starts_with(['d', 'D', 's', 'S', 'w', 'W']))
}

fn is_special_group(content: &str) -> bool {
    content.strip_prefix('?').is_some_and(|it| !it.starts_with([':', '<', 'P']))
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;

    use super::*;

    fn expression(random: &mut StdRng, depth: usize) -> String {
        const ATOMS: [&str; 12] =
            ["a", "ab", "é", ".", "[^a]", r"[b-é]", r"\s", "^", "$", r"\b", r"\B", ""];
        const COUNTS: [&str; 8] = ["*", "+", "?", "{2}", "{0,2}", "{2,}", "{1,3}?", "{0}"];
        if depth == 0 {
            return (*ATOMS.choose(random).unwrap()).to_owned();
        }
        let (first, second) = (expression(random, depth - 1), expression(random, depth - 1));
        match random.random_range(0..3) {
            0 => first + &second,
            1 => format!("({first}|{second})"),
            _ => format!("({first}){}", COUNTS.choose(random).unwrap()),
        }
    }

    #[test]
    fn agrees_with_regex_crate() {
        let (random, scratch) = (&mut StdRng::seed_from_u64(1), &mut Scratch::default());
        for round in 0..600 {
            let source = expression(random, 1 + round % 3);
            let source = if round % 2 == 0 { format!("^{source}$") } else { source };
            let pattern = compile(&source, &mut Budget::default()).unwrap().unwrap();
            let regex = regex::Regex::new(&translate(&source).unwrap()).unwrap();
            for length in (0..6).cycle().take(40) {
                let letters = ['a', 'b', 'é', '日', ' ', '\n'];
                let text: String = (0..length).map(|_| letters.choose(random).unwrap()).collect();
                let (found, _) = pattern.search(&text, scratch, usize::MAX);
                assert_eq!(found, regex.is_match(&text), "{source} {text:?}");
            }
        }
    }
}
