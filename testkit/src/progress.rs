//! What the person at the terminal sees while something takes long.

use std::time::Instant;

use crate::error::Result;

/// Prints `what`, does it, and prints how long it took if that was worth a remark.
///
/// # Errors
/// Hands on the failure of `work`.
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

/// How far something is that consists of many parts: it says so at each tenth.
#[derive(Debug)]
pub struct Gauge {
    total: usize,
    done: usize,
    started: Instant,
}

impl Gauge {
    /// Nothing is done yet.
    pub fn new(total: usize) -> Self {
        Self { total, done: 0, started: Instant::now() }
    }

    /// One more part is done.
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
    fn a_gauge_never_says_that_all_is_done() {
        let mut gauge = Gauge::new(20);
        (0..5).for_each(|_| gauge.advance());
        assert_eq!(gauge.tenths(), 2);
        (0..50).for_each(|_| gauge.advance());
        assert_eq!(gauge.tenths(), 9);
        assert_eq!(Gauge::new(0).tenths(), 0);
    }
}
