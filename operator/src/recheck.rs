//! How soon resources are looked at again that Kafka has not finished changing, or refused to
//! change for the moment: soon first, as after the election of leaders, then less and less often.

use std::time::Duration;

/// The first pause.
const FIRST: Duration = Duration::from_millis(30);
/// No pause is longer. What takes longer is left to the passes over everything.
const LAST: Duration = Duration::from_secs(1);

/// The pauses since the last news.
#[derive(Debug)]
pub(crate) struct Recheck {
    next: Duration,
}

impl Default for Recheck {
    fn default() -> Self {
        Self { next: FIRST }
    }
}

impl Recheck {
    /// The next pause, half as long again as the one before; none once they have become too long.
    pub(crate) fn pause(&mut self) -> Option<Duration> {
        let pause = self.next;
        if pause > LAST {
            return None;
        }
        self.next = pause * 3 / 2;
        Some(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_and_end_before_the_next_pass_over_everything() {
        let mut recheck = Recheck::default();
        let pauses: Vec<Duration> = std::iter::from_fn(|| recheck.pause()).take(100).collect();
        assert_eq!(pauses[0], FIRST);
        assert!(pauses.windows(2).all(|pair| pair[0] < pair[1]), "{pauses:?}");
        let all: Duration = pauses.iter().sum();
        assert!(all > LAST && all < Duration::from_secs(3), "{all:?}");
    }
}
