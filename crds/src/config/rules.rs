//! Generates the CEL rules for a map of Kafka configs from a table of names, types and bounds.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::definition::ValueType;

/// Bounds shared by at most this many configs go into the combined range rule. For more configs, a
/// separate rule is shorter.
const COMBINED_MAX: usize = 5;
/// Up to this many configs of a type get a rule each, whose message names the config even if the
/// value is not a number.
const SEPARATE_MAX: usize = 3;
/// Length of the longest 64-bit integer, with its sign.
const INTEGER_CHARS_MAX: usize = 20;

/// Builds rules that reject the names and values that a broker would reject.
///
/// `managed` lists the prefixes that the operator sets, and `rejected` further prefixes with
/// specific reasons.
pub(super) fn rules(
    scope: &str,
    configs: &[(&str, ValueType)],
    managed: &[&str],
    rejected: &[(&[&str], &str)],
) -> Vec<Value> {
    let mut rules = Vec::new();
    if !managed.is_empty() {
        rules.push(managed_rule(managed));
    }
    let mut explained = managed.to_vec();
    for (prefixes, reason) in rejected {
        rules.push(rule(&format!("!({})", is_managed(prefixes)), reason));
        explained.extend_from_slice(prefixes);
    }
    rules.push(known_rule(scope, configs, &explained));
    rules.extend(default_rules(configs));
    let mut groups: BTreeMap<ValueType, Vec<&str>> = BTreeMap::new();
    for (name, kind) in configs {
        groups.entry(*kind).or_default().push(name);
    }
    let (small, groups): (Vec<_>, Vec<_>) = groups
        .into_iter()
        .partition(|(kind, names)| names.len() <= COMBINED_MAX && is_range(*kind));
    rules.extend(range_rule(&small));
    for (kind, names) in &groups {
        let per_rule = if names.len() <= SEPARATE_MAX { 1 } else { names.len() };
        rules.extend(names.chunks(per_rule).filter_map(|names| value_rule(*kind, names)));
    }
    rules
}

fn is_range(kind: ValueType) -> bool {
    matches!(kind, ValueType::Integer(min, max) if min > i64::MIN && max < i64::MAX)
}

/// Builds one combined rule for all rarely used bounds, to keep the CRD small.
fn range_rule(groups: &[(ValueType, Vec<&str>)]) -> Option<Value> {
    let mut ranges = Vec::new();
    for (kind, names) in groups {
        let ValueType::Integer(min, max) = kind else { continue };
        let (min, max) = (min.to_string(), max.to_string());
        ranges.extend(names.iter().map(|name| list([*name, &min, &max].into_iter())));
    }
    let ranges = format!("[{}]", ranges.join(","));
    let test = format!(
        "p[0] in self && (!{} || int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))",
        is_integer("self[p[0]]")
    );
    let text = "p[0] + ' must be an integer from ' + p[1] + ' to ' + p[2]";
    (!groups.is_empty()).then(|| {
        json!({
            "rule": format!("(!{ranges}.exists(p, {test}))"),
            "message": "a config must be an integer within its bounds",
            "messageExpression": format!("([{ranges}.filter(p, {test})[0]].map(p, {text})[0])"),
        })
    })
}

fn managed_rule(managed: &[&str]) -> Value {
    let is_managed = is_managed(managed);
    rule(&format!("!({is_managed})"), "is set by the operator from other fields: remove it here")
}

fn known_rule(scope: &str, configs: &[(&str, ValueType)], managed: &[&str]) -> Value {
    let names = list(configs.iter().map(|(name, _)| *name));
    let is_known = if managed.is_empty() {
        format!("k in {names}")
    } else {
        format!("{} || k in {names}", is_managed(managed))
    };
    rule(
        &is_known,
        &format!("is not a {scope} config supported by this version: correct or remove the name"),
    )
}

/// Builds the rules for configs that must keep their default: one for integers and one for strings.
/// They iterate over the table rather than the resource, so that the message can include the
/// default.
fn default_rules(configs: &[(&str, ValueType)]) -> impl Iterator<Item = Value> {
    let only = configs.iter().filter_map(|(name, kind)| match kind {
        ValueType::Only(default) => Some((*name, *default)),
        _ => None,
    });
    let (numbers, texts): (Vec<_>, Vec<_>) =
        only.partition(|(_, default)| default.parse::<i64>().is_ok());
    // For unbounded strings, the estimated cost of `==` is higher than that of `in`.
    let tests = [
        (numbers, "p[0] in self && int(self[p[0]]) != int(p[1])"),
        (texts, "p[0] in self && !(self[p[0]] in [p[1]])"),
    ];
    tests.into_iter().filter(|(only, _)| !only.is_empty()).map(|(only, differs)| {
        let pairs = only.iter().map(|(name, default)| list([*name, *default].into_iter()));
        let pairs = format!("[{}]", pairs.collect::<Vec<_>>().join(","));
        let text = "p[0] + (\" must keep its default:\" + \" only '\") + p[1] + \"' is supported\"";
        json!({
            "rule": format!("(!{pairs}.exists(p, {differs}))"),
            "message": "a config must keep its default: no other value is supported",
            "messageExpression": format!("([{pairs}.filter(p, {differs})[0]].map(p, {text})[0])"),
        })
    })
}

fn is_managed(managed: &[&str]) -> String {
    format!("{}.exists(m, k.startsWith(m))", list(managed.iter().copied()))
}

fn value_rule(kind: ValueType, names: &[&str]) -> Option<Value> {
    let (test, advice) = value_test(kind)?;
    if let [name] = names {
        let test = test.replace("self[k]", &format!("self['{name}']"));
        return Some(json!({
            "rule": format!("!('{name}' in self) || ({test})"),
            "message": format!("{name} {advice}"),
        }));
    }
    let names = list(names.iter().copied());
    let test = match kind {
        ValueType::Integer(..) | ValueType::IntegerOrDefault(..) => {
            format!("{} && ({test})", is_integer("self[k]"))
        }
        _ => format!("({test})"),
    };
    Some(rule(&format!("!(k in {names}) || {test}"), &advice))
}

/// Returns a CEL check that `value` is an integer, or a string that spells one.
///
/// `int('7d')` is an evaluation error, for which the API server skips the `messageExpression` that
/// names the config. `matches` would exceed the cost limit, because the string has no bound.
fn is_integer(value: &str) -> String {
    let indexes: Vec<String> = (0..INTEGER_CHARS_MAX).map(|index| index.to_string()).collect();
    let indexes = indexes.join(",");
    let digits = "['0','1','2','3','4','5','6','7','8','9']";
    format!(
        "(type({value}) in [int] || !({value} in ['','+','-']) && [{indexes}].all(i, \
         i >= size({value}) || {value}.charAt(i) in {digits} || \
         i == 0 && {value}.charAt(0) in ['+','-']))"
    )
}

/// Returns the CEL check for `self[k]` and its error message.
fn value_test(kind: ValueType) -> Option<(String, String)> {
    let (test, advice) = match kind {
        ValueType::Integer(i64::MIN, i64::MAX) => {
            ("int(self[k]) == int(self[k])".to_owned(), "must be an integer".to_owned())
        }
        ValueType::Integer(min, i64::MAX) => {
            (format!("int(self[k]) >= {min}"), format!("must be an integer, {min} or more"))
        }
        ValueType::Integer(min, max) => (
            format!("int(self[k]) >= {min} && int(self[k]) <= {max}"),
            format!("must be an integer from {min} to {max}"),
        ),
        ValueType::IntegerOrDefault(min, max) => (
            format!("int(self[k]) == -1 || int(self[k]) >= {min} && int(self[k]) <= {max}"),
            format!("must be an integer from {min} to {max}, or -1"),
        ),
        ValueType::Decimal => (
            "double(self[k]) == double(self[k])".to_owned(),
            "must be a decimal number, quoted".to_owned(),
        ),
        ValueType::Fraction => (
            "double(self[k]) >= 0.0 && double(self[k]) <= 1.0".to_owned(),
            "must be a decimal number from 0 to 1, quoted".to_owned(),
        ),
        ValueType::Boolean => (
            "self[k] in ['true', 'false']".to_owned(),
            "must be the string 'true' or 'false', quoted".to_owned(),
        ),
        ValueType::OneOf(words) => {
            // The message omits variants that differ only in whitespace.
            let shown =
                words.iter().copied().filter(|word| !word.is_empty() && !word.contains(' '));
            (
                format!("self[k] in {}", list(words.iter().copied())),
                format!("must be one of: {}", shown.collect::<Vec<_>>().join(" | ")),
            )
        }
        ValueType::Only(_) | ValueType::Text => return None,
    };
    Some((test, advice))
}

/// Builds a rule that must hold for every key `k`. Its message starts with the first offending key.
///
/// `message` is the fallback for evaluation errors, such as an integer overflow.
fn rule(test: &str, advice: &str) -> Value {
    let quoted = advice.replace('\'', "\\'").replace(": ", ":' + ' ");
    json!({
        "rule": format!("self.all(k, {test})"),
        "message": format!("a config {advice}"),
        "messageExpression": format!("self.filter(k, !({test}))[0] + (' {quoted}')"),
    })
}

fn list<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let quoted: Vec<String> = words.map(|word| format!("'{word}'")).collect();
    format!("[{}]", quoted.join(","))
}
