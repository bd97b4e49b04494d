//! Removes secret values from text that workers and plugins produce. No I/O.

use std::cmp::Reverse;

/// Shorter parts of a value are not worth hiding, and would match ordinary words.
const PART_BYTES_MIN: usize = 8;
/// Maximum length of one line of a summary, in bytes.
const LINE_BYTES_MAX: usize = 400;
const HIDDEN: &str = "[redacted]";

/// Replaces known secrets.
#[derive(Default)]
pub(super) struct Redactor {
    /// Longest first, so that no secret is left in part because it contains another.
    secrets: Vec<String>,
}

impl Redactor {
    /// Hides each value, and its parts: the lines of a key, or the password in a JAAS entry or URL.
    pub(super) fn new<'a>(values: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut secrets = Vec::new();
        for value in values.into_iter().filter_map(|value| str::from_utf8(value).ok()) {
            let parts = value.split(['\n', '"', ':', '@', '&', ',']).map(str::trim);
            secrets.extend(parts.filter(|part| part.len() >= PART_BYTES_MIN).map(str::to_owned));
            secrets.push(value.trim().to_owned());
            secrets.push(value.trim().replace("\\\"", "\"").replace("\\\\", "\\"));
        }
        secrets.retain(|secret| !secret.is_empty());
        secrets.sort_by(|a, b| (Reverse(a.len()), a).cmp(&(Reverse(b.len()), b)));
        secrets.dedup();
        Self { secrets }
    }

    /// Redacts a message and shortens it to one line.
    pub(super) fn line(&self, text: &str) -> String {
        shorten(&self.hide(text).split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Summarizes a Java stack trace as its exception and its root cause.
    pub(super) fn trace(&self, trace: &str) -> String {
        let trace = self.hide(trace);
        let mut lines = trace.lines().map(str::trim_end).filter(|line| !line.is_empty());
        let first = shorten(lines.next().unwrap_or("unknown error"));
        match lines.filter_map(|line| line.strip_prefix("Caused by: ")).next_back() {
            Some(cause) if !first.contains(cause) => {
                format!("{first}; caused by {}", shorten(cause))
            }
            _ => first,
        }
    }

    /// Summarizes the end of a container's log as its last line that is not a stack frame.
    pub(super) fn last_line(&self, log: &str) -> String {
        let log = self.hide(log);
        // The first line can be cut in the middle of a secret.
        let lines: Vec<&str> = log.lines().collect();
        let complete = lines.iter().skip(usize::from(lines.len() > 1));
        let mut messages = complete.filter(|line| line.starts_with(|c: char| !c.is_whitespace()));
        let error = messages.clone().rfind(|it| it.contains("Exception") || it.contains("Error"));
        shorten(error.or_else(|| messages.next_back()).unwrap_or(&""))
    }

    fn hide(&self, text: &str) -> String {
        // Marks instead of replacing, so that a short secret cannot match inside the marker.
        let mut is_secret = vec![false; text.len()];
        for secret in &self.secrets {
            for (start, _) in text.match_indices(secret.as_str()) {
                is_secret[start..start + secret.len()].fill(true);
            }
        }
        let mut hidden = String::with_capacity(text.len());
        for (at, character) in text.char_indices() {
            if !is_secret[at] {
                hidden.push(character);
            } else if at == 0 || !is_secret[at - 1] {
                hidden.push_str(HIDDEN);
            }
        }
        hidden
    }
}

fn shorten(line: &str) -> String {
    if line.len() <= LINE_BYTES_MAX {
        return line.to_owned();
    }
    format!("{}...", &line[..line.floor_char_boundary(LINE_BYTES_MAX)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redactor(values: &[&str]) -> Redactor {
        Redactor::new(values.iter().map(|value| value.as_bytes()))
    }

    #[test]
    fn hides_values_and_their_parts() {
        let jaas = r#"Module required username="u" password="hunter2hunter2";"#;
        let redactor = redactor(&["pä55\n", jaas, "line-one-1\nline-two-2", "ed", ""]);
        assert_eq!(
            redactor.line("pä55 and\n hunter2hunter2, line-two-2 failed"),
            "[redacted] and [redacted], [redacted] fail[redacted]"
        );
    }

    #[test]
    fn redacts_before_shortening() {
        let text = format!("{}secret-value", "x".repeat(LINE_BYTES_MAX - 6));
        assert!(!redactor(&["secret-value"]).line(&text).contains("secret"));
    }

    #[test]
    fn summarizes_trace_with_root_cause() {
        let trace = "a.Outer: failed\n\tat a.b(C)\nCaused by: b.Middle\nCaused by: c.Root: pw-12\n";
        let summary = redactor(&["pw-12"]).trace(trace);
        assert_eq!(summary, "a.Outer: failed; caused by c.Root: [redacted]");
    }

    #[test]
    fn finds_last_error_in_log() {
        let log = "ter2 Error\nConfigException: bad topic\n\tat a.b(Error)\nINFO stopped\n";
        assert_eq!(redactor(&[]).last_line(log), "ConfigException: bad topic");
        assert_eq!(redactor(&[]).last_line("cp: no such file\n"), "cp: no such file");
    }
}
