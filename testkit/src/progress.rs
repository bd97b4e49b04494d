//! Progress output for long operations.

use std::time::Instant;

use crate::error::Result;

/// Prints `what`, runs `work`, and prints the duration if it exceeds a second.
///
/// # Errors
///
/// Fails if `work` fails.
pub fn step<T>(what: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    println!("  {what}");
    let started = Instant::now();
    let result = work();
    let seconds = started.elapsed().as_secs_f64();
    if seconds > 1.0 {
        println!("    {} after {seconds:.1} s", if result.is_ok() { "done" } else { "failed" });
    }
    result
}

/// Prints progress in steps of 10%.
#[derive(Debug)]
pub struct Gauge {
    total: usize,
    done: usize,
    started: Instant,
}

impl Gauge {
    /// Creates a gauge for `total` items.
    pub fn new(total: usize) -> Self {
        Self { total, done: 0, started: Instant::now() }
    }

    /// Records one completed item.
    pub fn advance(&mut self) {
        let before = self.tenths();
        self.done += 1;
        if self.tenths() > before {
            let (percent, seconds) = (self.tenths() * 10, self.started.elapsed().as_secs());
            println!("    {percent} % after {seconds} s");
        }
    }

    fn tenths(&self) -> usize {
        (self.done * 10).checked_div(self.total).unwrap_or(0).min(9)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gauge_stops_at_ninety_percent() {
        let mut gauge = Gauge::new(20);
        (0..5).for_each(|_| gauge.advance());
        assert_eq!(gauge.tenths(), 2);
        (0..50).for_each(|_| gauge.advance());
        assert_eq!(gauge.tenths(), 9);
        assert_eq!(Gauge::new(0).tenths(), 0);
    }
}
