//! ECMA-262 patterns on the `regex` crate, with bounds on memory and matching time.

use regex::{Regex, RegexBuilder};
use regex_syntax::hir::{Hir, HirKind};

use crate::error::SchemaError;
use crate::limits::Budget;

const PATTERN_BYTES_MAX: usize = 4096;
const NESTING_MAX: u32 = 50;
/// The crate does not report the size of a regex, so it is compiled under increasing limits.
const SIZE_LIMITS: [usize; 5] = [8 << 10, 32 << 10, 128 << 10, 512 << 10, 2 << 20];
const COMPILED_BYTES_PER_STEP: usize = 16;

pub(super) struct Pattern {
    pub(super) regex: Regex,
    /// Characters and classes after expanding repetitions. Each may be tried for every input byte.
    positions: usize,
}

impl Pattern {
    /// `None` if the pattern is too large or has unsupported syntax, such as lookaround.
    pub(super) fn compile(source: &str, budget: &mut Budget) -> Result<Option<Self>, SchemaError> {
        let Some(text) = translate(source) else { return Ok(None) };
        budget.spend(text.len())?;
        let mut parser = regex_syntax::ParserBuilder::new().nest_limit(NESTING_MAX).build();
        let Ok(syntax) = parser.parse(&text) else { return Ok(None) };
        for limit in SIZE_LIMITS {
            budget.spend(limit / COMPILED_BYTES_PER_STEP)?;
            if let Ok(regex) = RegexBuilder::new(&text).size_limit(limit).build() {
                return Ok(Some(Self { regex, positions: positions(&syntax) }));
            }
        }
        Ok(None)
    }

    /// The steps of matching `text` in the worst case.
    pub(super) fn cost(&self, text: &str) -> usize {
        1 + self.positions.saturating_mul(text.len()) / 64
    }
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
            // Set operators in the `regex` crate.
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

fn positions(syntax: &Hir) -> usize {
    match syntax.kind() {
        HirKind::Literal(literal) => literal.0.len(),
        HirKind::Repetition(it) => {
            positions(&it.sub).saturating_mul(it.max.unwrap_or(it.min).max(1) as usize)
        }
        other => other.subs().iter().map(positions).fold(0, usize::saturating_add).max(1),
    }
}
