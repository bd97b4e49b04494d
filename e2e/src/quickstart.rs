//! What somebody does in their first five minutes, and how long that may take.

use std::time::Duration;

/// What is done, and how many seconds it may take.
pub(crate) type Budget = (&'static str, u64);

/// Machines differ: a budget that is missed is shown, and fails nothing.
pub(crate) fn beside_budget(took: Duration, (what, seconds): Budget) -> String {
    let missed = if took > Duration::from_secs(seconds) { ": missed" } else { "" };
    format!("{what}: {:.1} s, budget {seconds} s{missed}", took.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missed_budget_is_shown() {
        let shown = |ms| beside_budget(Duration::from_millis(ms), ("they are Ready", 60));
        assert_eq!(shown(21_500), "they are Ready: 21.5 s, budget 60 s");
        assert_eq!(shown(61_500), "they are Ready: 61.5 s, budget 60 s: missed");
    }
}
