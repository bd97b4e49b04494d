//! Time budgets for the quickstart.

use std::time::Duration;

/// A step and its budget in seconds.
pub(crate) type Budget = (&'static str, u64);

/// Formats a duration with its budget. A miss is only reported, because machines differ.
pub(crate) fn format_with_budget(took: Duration, (what, seconds): Budget) -> String {
    let missed = if took > Duration::from_secs(seconds) { ": missed" } else { "" };
    format!("{what}: {:.1} s, budget {seconds} s{missed}", took.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_missed_budget() {
        let shown = |ms| format_with_budget(Duration::from_millis(ms), ("they are Ready", 60));
        assert_eq!(shown(21_500), "they are Ready: 21.5 s, budget 60 s");
        assert_eq!(shown(61_500), "they are Ready: 61.5 s, budget 60 s: missed");
    }
}
