//! Converts MirrorMaker's regular expressions to patterns with `*`. No I/O.

/// Converts a comma-separated list of expressions, each of which must match a whole name. Returns
/// `None` unless the patterns select exactly the same names.
pub(super) fn from_regex(list: &str) -> Option<Vec<String>> {
    let mut patterns = Vec::new();
    for expression in list.split(',').map(str::trim) {
        let group = expression.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
        for alternative in group.unwrap_or(expression).split('|') {
            let pattern = pattern(alternative)?;
            if !pattern.is_empty() && !patterns.contains(&pattern) {
                patterns.push(pattern);
            }
        }
    }
    Some(patterns)
}

fn pattern(expression: &str) -> Option<String> {
    let expression = expression.strip_prefix('^').unwrap_or(expression);
    let mut characters = expression.strip_suffix('$').unwrap_or(expression).chars();
    let mut pattern = String::new();
    while let Some(character) = characters.next() {
        pattern.push(match character {
            '.' => characters.next().filter(|next| *next == '*')?,
            '\\' => characters.next().filter(|next| "._-".contains(*next))?,
            _ if character.is_ascii_alphanumeric() || "_-".contains(character) => character,
            _ => return None,
        });
    }
    Some(pattern)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_only_equivalent_expressions() {
        for (regex, expected) in [
            (".*", "*"),
            ("", ""),
            (r"orders|shop\..*, ^.*-eu$,orders", "orders shop.* *-eu"),
            ("(a|b)", "a b"),
        ] {
            assert_eq!(from_regex(regex).unwrap().join(" "), expected, "{regex}");
        }
        for regex in
            ["shop.orders", "a*", ".+", r"a\.*", r"\d", "[ab]", "(a)|(b)", "a | b", "a{1,2}"]
        {
            assert_eq!(from_regex(regex), None, "{regex}");
        }
    }
}
