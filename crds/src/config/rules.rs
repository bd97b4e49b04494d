//! CEL rules over a map of Kafka configs, made from the tables of names, types and bounds.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::definition::Kind;

/// Most configs with the same bounds that go into the rule for all bounds: more need less room in a
/// rule of their own.
const FEW: usize = 5;

/// Rules that refuse names and values that a broker would refuse.
///
/// `managed` holds names and prefixes that the operator sets itself, and `rejected` further
/// prefixes with a reason of their own.
pub(super) fn rules(
    what: &str,
    configs: &[(&str, Kind)],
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
    rules.push(known_rule(what, configs, &explained));
    rules.extend(default_rules(configs));
    let mut groups: BTreeMap<Kind, Vec<&str>> = BTreeMap::new();
    for (name, kind) in configs {
        groups.entry(*kind).or_default().push(name);
    }
    let (small, groups): (Vec<_>, Vec<_>) =
        groups.into_iter().partition(|(kind, names)| names.len() <= FEW && is_range(*kind));
    rules.extend(range_rule(&small));
    rules.extend(groups.iter().filter_map(|(kind, names)| value_rule(*kind, names)));
    rules
}

fn is_range(kind: Kind) -> bool {
    matches!(kind, Kind::Whole(min, max) if min > i64::MIN && max < i64::MAX)
}

/// Numbers with bounds that few configs have: a rule for each of these bounds would take more room.
fn range_rule(groups: &[(Kind, Vec<&str>)]) -> Option<Value> {
    let mut ranges = Vec::new();
    for (kind, names) in groups {
        let Kind::Whole(min, max) = kind else { continue };
        let (min, max) = (min.to_string(), max.to_string());
        ranges.extend(names.iter().map(|name| list([*name, &min, &max].into_iter())));
    }
    let ranges = format!("[{}]", ranges.join(","));
    let test = "p[0] in self && (int(self[p[0]]) < int(p[1]) || int(self[p[0]]) > int(p[2]))";
    let text = "p[0] + ' must be a whole number from ' + p[1] + ' to ' + p[2]";
    (!groups.is_empty()).then(|| {
        json!({
            "rule": format!("(!{ranges}.exists(p, {test}))"),
            "message": "a config must be a whole number within its bounds",
            "messageExpression": format!("([{ranges}.filter(p, {test})[0]].map(p, {text})[0])"),
        })
    })
}

fn managed_rule(managed: &[&str]) -> Value {
    let is_managed = is_managed(managed);
    rule(&format!("!({is_managed})"), "is set by the operator from other fields: remove it here")
}

fn known_rule(what: &str, configs: &[(&str, Kind)], managed: &[&str]) -> Value {
    let names = list(configs.iter().map(|(name, _)| *name));
    let known = if managed.is_empty() {
        format!("k in {names}")
    } else {
        format!("{} || k in {names}", is_managed(managed))
    };
    rule(
        &known,
        &format!("is not a {what} config that this version knows: correct or remove the name"),
    )
}

/// Refuses other values than the default, of numbers and of texts. Goes over the configs that must
/// keep theirs, not over those of the resource: it has to name both the config and the default.
fn default_rules(configs: &[(&str, Kind)]) -> impl Iterator<Item = Value> {
    let only = configs.iter().filter_map(|(name, kind)| match kind {
        Kind::Only(default) => Some((*name, *default)),
        _ => None,
    });
    let (numbers, texts): (Vec<_>, Vec<_>) =
        only.partition(|(_, default)| default.parse::<i64>().is_ok());
    // As the API server reckons, `==` would cost more than `in` for texts of any length.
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

fn value_rule(kind: Kind, names: &[&str]) -> Option<Value> {
    let (test, advice) = value_test(kind)?;
    if let [name] = names {
        let test = test.replace("self[k]", &format!("self['{name}']"));
        return Some(json!({
            "rule": format!("!('{name}' in self) || ({test})"),
            "message": format!("{name} {advice}"),
        }));
    }
    let names = list(names.iter().copied());
    Some(rule(&format!("!(k in {names}) || ({test})"), &advice))
}

/// The test of `self[k]`, and what to say when it fails.
fn value_test(kind: Kind) -> Option<(String, String)> {
    let (test, advice) = match kind {
        Kind::Whole(i64::MIN, i64::MAX) => {
            ("int(self[k]) == int(self[k])".to_owned(), "must be a whole number".to_owned())
        }
        Kind::Whole(min, i64::MAX) => {
            (format!("int(self[k]) >= {min}"), format!("must be a whole number, {min} or more"))
        }
        Kind::Whole(min, max) => (
            format!("int(self[k]) >= {min} && int(self[k]) <= {max}"),
            format!("must be a whole number from {min} to {max}"),
        ),
        Kind::WholeOrDefault(min, max) => (
            format!("int(self[k]) == -1 || int(self[k]) >= {min} && int(self[k]) <= {max}"),
            format!("must be a whole number from {min} to {max}, or -1"),
        ),
        Kind::Decimal => (
            "double(self[k]) == double(self[k])".to_owned(),
            "must be a decimal number, quoted".to_owned(),
        ),
        Kind::Fraction => (
            "double(self[k]) >= 0.0 && double(self[k]) <= 1.0".to_owned(),
            "must be a decimal number from 0 to 1, quoted".to_owned(),
        ),
        Kind::Boolean => (
            "self[k] in ['true', 'false']".to_owned(),
            "must be the word 'true' or 'false', quoted".to_owned(),
        ),
        Kind::OneOf(words) => {
            // A list may have spaces; the message need not say so.
            let shown =
                words.iter().copied().filter(|word| !word.is_empty() && !word.contains(' '));
            (
                format!("self[k] in {}", list(words.iter().copied())),
                format!("must be one of: {}", shown.collect::<Vec<_>>().join(" | ")),
            )
        }
        Kind::Only(_) | Kind::Text => return None,
    };
    Some((test, advice))
}

/// A rule that must hold for every key `k`; its message starts with the first key that breaks it.
///
/// `message` serves where the test itself fails, which is how CEL refuses `int('abc')`.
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
