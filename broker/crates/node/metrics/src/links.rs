//! Metrics of cluster links, written as text on each scrape. Link names need no escaping.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};

use barnabas_metadata::link::LinkStatus;

/// Appends the gauges of the `links` that this broker coordinates, and its copied bytes by link.
pub fn write(text: &mut String, links: &[LinkStatus], copied_bytes: &[(String, u64)]) {
    let label = |name: &str| format!("link=\"{name}\"");
    let labelled = || links.iter().map(|it| (label(&it.link.name), it));

    let states = labelled().map(|(link, it)| (format!("{link},state=\"{}\"", it.link.state()), 1));
    family(text, "barnabas_link_state", "1 for a link's current state.", states);
    let records = labelled().filter_map(|(link, it)| Some((link, it.lag_records?)));
    family(text, "barnabas_link_lag_records", "Source offsets that are not yet copied.", records);
    let seconds = labelled().filter_map(|(link, it)| Some((link, it.lag_ms? as f64 / 1000.0)));
    family(text, "barnabas_link_lag_seconds", "How far the copy is behind the source.", seconds);
    let late = labelled().map(|(link, it)| (link, it.late_records));
    family(text, "barnabas_link_late_records", "Source writes after the cut-over.", late);

    let mut problems = BTreeMap::<String, usize>::new();
    for (link, status) in labelled() {
        for problem in &status.problems {
            let reason = problem.reason.as_str();
            *problems.entry(format!("{link},reason=\"{reason}\"")).or_default() += 1;
        }
    }
    family(text, "barnabas_link_problems", "Problems in a link's status.", problems);
    let bytes = copied_bytes.iter().map(|(name, bytes)| (label(name), bytes));
    family(text, "barnabas_link_copied_bytes_total", "Bytes that this broker has copied.", bytes);
}

fn family<V: Display>(
    text: &mut String,
    name: &str,
    help: &str,
    series: impl IntoIterator<Item = (String, V)>,
) {
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    // Writing to a string cannot fail.
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
    for (labels, value) in series {
        let _ = writeln!(text, "{name}{{{labels}}} {value}");
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::link::{Link, Problem, Reason};

    use super::*;

    #[test]
    fn counts_problems_and_omits_unknown_lag() {
        let problem =
            Problem { reason: Reason::SourceAhead, subject: String::new(), message: String::new() };
        let status = LinkStatus {
            link: Link { name: "old".to_owned(), ..Link::default() },
            lag_ms: Some(1_500),
            problems: vec![problem; 2],
            ..LinkStatus::default()
        };
        let mut text = String::new();
        write(&mut text, &[status], &[("old".to_owned(), 7)]);
        let expected = [
            r#"barnabas_link_state{link="old",state="Mirroring"} 1"#,
            r#"barnabas_link_lag_seconds{link="old"} 1.5"#,
            r#"barnabas_link_late_records{link="old"} 0"#,
            r#"barnabas_link_problems{link="old",reason="SourceAhead"} 2"#,
            r#"barnabas_link_copied_bytes_total{link="old"} 7"#,
        ];
        assert!(text.lines().filter(|line| !line.starts_with('#')).eq(expected), "{text}");
    }
}
