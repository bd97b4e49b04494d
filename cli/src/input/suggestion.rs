//! Suggestions for mistyped names.

use barnabas_metadata::config::nearest;

/// Returns ` (did you mean NAME?)` or an empty string. Ignores case and punctuation, and prefers a
/// candidate of which `name` omits only the start.
pub(crate) fn did_you_mean(name: &str, candidates: &[&str]) -> String {
    let name = fold(name);
    let folded: Vec<String> = candidates.iter().copied().map(fold).collect();
    let all = || folded.iter().map(String::as_str);
    let longer = all().filter(|it| name.len() > 3 && it.ends_with(&name)).min_by_key(|it| it.len());
    let best = longer.or_else(|| nearest(&name, all()));
    let found = all().zip(candidates).find(|(it, _)| Some(*it) == best);
    found.map_or_default(|(_, candidate)| format!(" (did you mean {candidate}?)"))
}

fn fold(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|it| it.to_ascii_lowercase()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_only_similar_names() {
        let all = ["namespace/shop", "billing"];
        assert_eq!(did_you_mean("shop", &all), " (did you mean namespace/shop?)");
        assert_eq!(did_you_mean("Biling", &all), " (did you mean billing?)");
        assert_eq!(["", "g", "orders"].map(|name| did_you_mean(name, &all)), [""; 3]);
    }
}
