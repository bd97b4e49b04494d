//! A condition on a field of a JSON value, such as `items[0].price >= 10`.

use std::cmp::Ordering;

use barnabas_schema::{Json, Number};

use crate::moment::{Moment, PLAUSIBLE_MS, may_occur_in};

const SYNTAX: &str = "Write PATH, or PATH, one of = != < <= > >= and one value, as in \
                      items[0].price >= 10. Put a value or [\"a name\"] in double quotes to search \
                      for it literally.";
const UNEQUAL: &[Ordering] = &[Ordering::Less, Ordering::Greater];
/// Longest first.
const OPERATORS: [(&str, &[Ordering]); 7] = [
    ("==", &[Ordering::Equal]),
    ("!=", UNEQUAL),
    ("<=", &[Ordering::Less, Ordering::Equal]),
    (">=", &[Ordering::Greater, Ordering::Equal]),
    ("=", &[Ordering::Equal]),
    ("<", &[Ordering::Less]),
    (">", &[Ordering::Greater]),
];

/// Matches if either reading of the text does.
#[derive(Debug)]
pub(crate) struct FieldCondition {
    /// The text as `NAME=VALUE`, in which names and values may contain any character.
    literal: Comparison,
    /// The text as a path and a comparison, unless its syntax is unknown.
    parsed: Option<Comparison>,
}

#[derive(Debug, PartialEq, Eq)]
struct Comparison {
    path: String,
    /// The accepted orders of the field and the operand. `None` only requires the field.
    test: Option<(&'static [Ordering], Operand)>,
}

#[derive(Debug, PartialEq, Eq)]
struct Operand {
    text: String,
    number: Option<Number>,
    moment: Option<Moment>,
}

/// Ordered so that `max` combines the results for several values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Found {
    Absent,
    /// The field has no order relative to the operand.
    Incomparable,
    Different,
    Match,
}

impl FieldCondition {
    pub(crate) fn new(text: &str) -> Self {
        let (path, value) = split(text);
        let test = value.map(|it| (&[Ordering::Equal][..], Operand::new(it)));
        Self { literal: Comparison::new(path, test), parsed: parse(text) }
    }

    /// Why the text can only be searched for literally.
    pub(crate) fn problem(&self) -> Option<String> {
        self.parsed.is_none().then(|| format!("The field condition has unknown syntax. {SYNTAX}"))
    }

    /// Text that this JSON contains if it matches, unless it has escapes.
    pub(crate) fn needle(&self, json: &[u8], is_avro: bool) -> Option<&str> {
        let (_, operand) = self.literal.test.as_ref()?;
        let is_exponent = |it: &[u8]| it[0].is_ascii_digit() && matches!(it[1], b'e' | b'E');
        let is_exact = |it: &Number| it.is_integer() && !json.windows(2).any(is_exponent);
        let is_literal = self.parsed.as_ref().is_none_or(|it| *it == self.literal);
        let is_epoch = |it: i64| (is_avro || PLAUSIBLE_MS.contains(&it)) && may_occur_in(json);
        let may_be_time = operand.moment.is_some() || operand.integer().is_some_and(is_epoch);
        (is_literal && !may_be_time && operand.number.as_ref().is_none_or(is_exact))
            .then_some(&operand.text)
    }

    pub(crate) fn check(&self, json: &Json, is_avro: bool) -> Found {
        let parsed = self.parsed.iter().filter(|it| **it != self.literal);
        best(parsed.chain([&self.literal]).map(|it| it.find(json, &it.path, is_avro)))
    }
}

impl Comparison {
    fn new(path: &str, test: Option<(&'static [Ordering], Operand)>) -> Self {
        let path = path.strip_prefix('$').filter(|it| it.starts_with('[')).unwrap_or(path);
        Self { path: path.trim_start_matches("$.").to_owned(), test }
    }

    /// An array without an index matches if any element does. A name may contain dots.
    fn find(&self, json: &Json, path: &str, is_avro: bool) -> Found {
        let step = subscript(path);
        match (json, &self.test) {
            (Json::Array(_) | Json::Object(_), Some((UNEQUAL, operand)))
                if path.is_empty() && operand.text == "null" =>
            {
                Found::Match
            }
            (_, None) if path.is_empty() => Found::Match,
            (Json::Array(items), _) => {
                let any = |rest| best(items.iter().map(|item| self.find(item, rest, is_avro)));
                let found = match step {
                    Some((Subscript::Index(at), rest)) => {
                        best(items.get(at).map(|item| self.find(item, rest, is_avro)))
                    }
                    Some((Subscript::All, rest)) => any(rest),
                    _ => any(path),
                };
                if path.is_empty() { found.max(Found::Different) } else { found }
            }
            (Json::Object(fields), _) => {
                let named = fields.iter().filter_map(|(name, value)| match step {
                    Some((Subscript::Name(quoted), rest)) if quoted == name => Some((value, rest)),
                    _ => Some((value, after(path.strip_prefix(name.as_str())?)?)),
                });
                let found = best(named.map(|(value, rest)| self.find(value, rest, is_avro)));
                if path.is_empty() { found.max(Found::Different) } else { found }
            }
            (_, Some((accepted, operand))) if path.is_empty() => {
                operand.check(json, accepted, is_avro)
            }
            _ => Found::Absent,
        }
    }
}

impl Operand {
    fn new(text: &str) -> Self {
        let text = unquote(text);
        Self { text: text.to_owned(), number: number(text), moment: Moment::parse(text) }
    }

    fn integer(&self) -> Option<i64> {
        self.number.as_ref()?.as_i64()
    }

    fn check(&self, value: &Json, accepted: &[Ordering], is_avro: bool) -> Found {
        let is_ordering =
            accepted.contains(&Ordering::Less) != accepted.contains(&Ordering::Greater);
        let may_be_time = self.moment.is_some() || self.number.is_some();
        let time = value.as_str().filter(|_| may_be_time).and_then(Moment::parse);
        let order = match (value, &self.number) {
            _ if time.is_some() => time.and_then(|own| match self.moment {
                Some(other) => own.compare(other),
                None => own.compare_number(self.integer()?, is_avro),
            }),
            (Json::Number(own), Some(other)) => compare(own, other),
            // Protobuf writes 64-bit integers as strings.
            (Json::String(own), Some(other)) if is_ordering => {
                number(own).and_then(|own| compare(&own, other))
            }
            (Json::String(own), _) => Some(own.as_str().cmp(&self.text)),
            _ if is_ordering => None,
            _ => Some(value.to_string().cmp(&self.text)),
        };
        match order {
            Some(order) if accepted.contains(&order) => Found::Match,
            Some(_) => Found::Different,
            None => Found::Incomparable,
        }
    }
}

#[derive(Clone, Copy)]
enum Subscript<'a> {
    Index(usize),
    All,
    Name(&'a str),
}

/// Parses `[0]`, `[*]`, `[]` or `["name"]`, and returns the rest of the path.
fn subscript(path: &str) -> Option<(Subscript<'_>, &str)> {
    if let Some(quoted) = path.strip_prefix("[\"") {
        let (name, rest) = quoted.split_once("\"]")?;
        return Some((Subscript::Name(name), after(rest)?));
    }
    let (index, rest) = path.strip_prefix('[')?.split_once(']')?;
    let is_all = matches!(index, "" | "*");
    Some((
        if is_all { Subscript::All } else { Subscript::Index(index.parse().ok()?) },
        after(rest)?,
    ))
}

/// The rest of a path, if a step ends here.
fn after(rest: &str) -> Option<&str> {
    rest.strip_prefix('.').or((rest.is_empty() || rest.starts_with('[')).then_some(rest))
}

fn parse(text: &str) -> Option<Comparison> {
    let mut rest = text;
    loop {
        let at = rest.find(|it| "[]=!<>~&|()*?'\"".contains(it)).unwrap_or(rest.len());
        rest = &rest[at..];
        let end = if rest.starts_with("[\"") {
            rest.find("\"]")? + 2
        } else if rest.starts_with('[') {
            rest.find(']')? + 1
        } else {
            break;
        };
        subscript(&rest[..end])?;
        rest = &rest[end..];
    }
    let path = text[..text.len() - rest.len()].trim();
    if path.contains("..") || path.ends_with('.') {
        return None;
    }
    if rest.is_empty() {
        return Some(Comparison::new(path, None));
    }
    let (accepted, value) = OPERATORS
        .iter()
        .find_map(|(it, accepted)| Some((*accepted, rest.strip_prefix(it)?.trim())))?;
    let is_lacking = value.is_empty() && rest.starts_with(['<', '>']);
    (!is_lacking && !is_expression(value))
        .then(|| Comparison::new(path, Some((accepted, Operand::new(value)))))
}

/// Whether a value seems to continue an expression of another language.
fn is_expression(value: &str) -> bool {
    let has_operator = |text: &str| text.contains(['=', '<', '>']);
    let is_quoted = unquote(value) != value && !unquote(value).contains('"');
    let has_choice =
        value.ends_with('*') || [" OR ", " AND ", "|"].iter().any(|it| value.contains(it));
    let mut tails = ["&&", " ", ","].into_iter().filter_map(|it| value.split_once(it));
    let continues = has_choice || tails.any(|it| has_operator(it.1));
    !is_quoted && (continues || value.starts_with(['=', '<', '>', '~', '\'']))
}

fn best(results: impl IntoIterator<Item = Found>) -> Found {
    results.into_iter().max().unwrap_or(Found::Absent)
}

/// Compares integers exactly.
fn compare(a: &Number, b: &Number) -> Option<Ordering> {
    match (a.as_str().parse::<i128>(), b.as_str().parse::<i128>()) {
        (Ok(a), Ok(b)) => Some(a.cmp(&b)),
        _ => a.as_f64().partial_cmp(&b.as_f64()),
    }
}

fn number(text: &str) -> Option<Number> {
    let is_numeric = text.starts_with(|it: char| it == '-' || it.is_ascii_digit());
    is_numeric.then(|| Json::parse(text).ok()?.as_number().cloned()).flatten()
}

/// Splits `NAME=VALUE`.
pub(crate) fn split(condition: &str) -> (&str, Option<&str>) {
    let parts = condition.split_once('=');
    parts.map_or((condition, None), |(name, value)| (name.trim(), Some(value.trim())))
}

pub(crate) fn unquote(text: &str) -> &str {
    text.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: &str = r#"{"id": 9007199254740993, "total": 19.90, "at": "2026-03-01T10:00:00Z",
        "big": "120", "note": null, "none": [], "a>b": "=1", "x[y]": "~z", "zip": "007",
        "items": [{"sku": "X", "a.b": 1}, {"sku": "Y", "tags": [[1, 2], [3]]}]}"#;

    #[test]
    fn finds_elements_and_compares() {
        let order = Json::parse(ORDER).unwrap();
        let matching = "id==9007199254740993; id>9007199254740992; total=19.9; total <= 20; \
            at>2026-02; big>99; note=null; total!=null; items.sku=Y; items[0].sku=X; \
            $.items[*].sku!=X; items[1].tags[0][1]=2; items.a.b=1; items[0][\"a.b\"]=1; none; \
            items!=null; items[0]!=null; a>b==1; x[y]=~z; [\"x[y]\"]=\"~z\"";
        let different = "id=9007199254740992; id<9007199254740993; items[1].sku=X; \
            none=1; zip=7; items=X";
        let absent = "items[2].sku=X; item.sku=X; id.x; items[0].tags; total[0]=1";
        for (all, expected) in [
            (matching, Found::Match),
            (different, Found::Different),
            ("note>0; at>5; total>2,000", Found::Incomparable),
            (absent, Found::Absent),
        ] {
            for text in all.split("; ") {
                assert_eq!(FieldCondition::new(text).check(&order, false), expected, "{text}");
            }
        }
    }

    #[test]
    fn compares_times_by_value() {
        let source = r#"{"ms": "2027-01-01T08:42:17.000Z", "us": "2027-01-01T08:42:17.000000Z",
            "local": "2027-01-01T08:42:17.000", "day": "2027-01-01", "time": "08:42:17.000"}"#;
        let json = Json::parse(source).unwrap();
        let matching = "ms=2027-01-01T08:42:17Z; ms>=2027-01-01T08:42:17Z; ms>2027-01-01; \
            us=2027-01-01T10:42:17+02:00; ms=1798792937000; us=1798792937000000; \
            local=2027-01-01T08:42:17; day=20819; time=08:42:17; time>08:42; time=31337000";
        let different = "ms>2027-01-01T08:42:17Z; ms<2027-01-01T09:42:17+02:00; us=1798792937000";
        let incomparable = "ms=2027-01-01T08:42:17; local>2027-01-01T00:00Z; day=20270101; ms=1.5";
        for (all, expected) in [
            (matching, Found::Match),
            (different, Found::Different),
            (incomparable, Found::Incomparable),
        ] {
            for text in all.split("; ") {
                let condition = FieldCondition::new(text);
                assert_eq!(condition.check(&json, true), expected, "{text}");
                assert_eq!(condition.needle(source.as_bytes(), true), None, "{text}");
            }
        }
        assert_eq!(FieldCondition::new("us=1798792937000").check(&json, false), Found::Match);
    }

    #[test]
    fn number_with_exponent_need_not_contain_the_operand() {
        let condition = FieldCondition::new("t=10000000");
        assert_eq!(condition.needle(br#"{"t": 5}"#, true), Some("10000000"));
        assert_eq!(condition.needle(br#"{"t": 1.0E7}"#, true), None);
    }

    #[test]
    fn recognizes_unknown_syntax() {
        let unknown = "id~4; id=~4; id===4; id<>4; id=>4; id>; a=1 && b=2; a=\"x\" or b=\"y\"; \
            a=x OR y; a=x|y; a=x*; a>4,a<5; a=1 b=2; \
            items[-1]; items[0:2]; items[?(@.a)]; items[0; ..id; a.*.b; size(a)>1; a='x'";
        let known = "a; a=; a=War and Peace; a=x=y; first name=A; a=\"~/x && y=1\"; a=b&c=d; [0]=1";
        for (all, is_known) in [(unknown, false), (known, true)] {
            for text in all.split("; ") {
                assert_eq!(FieldCondition::new(text).problem().is_none(), is_known, "{text}");
            }
        }
    }
}
