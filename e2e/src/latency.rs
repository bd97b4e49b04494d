//! How long a client waits at a server that has other clients, and at an equal one without them.

use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::error::Result;

/// How long a client waits, from the shortest to the longest time.
pub(crate) struct Waits {
    what: &'static str,
    /// At the server with other clients.
    beside: Vec<Duration>,
    /// At the one without any.
    alone: Vec<Duration>,
}

impl Waits {
    /// Does something at one server (0) and then at the other (1), each time after a pause. So
    /// other work of the machine hits both.
    ///
    /// # Errors
    /// When `work` fails.
    pub(crate) fn by_turns(
        what: &'static str,
        times: usize,
        pause: Duration,
        mut work: impl FnMut(usize) -> Result<()>,
    ) -> Result<Self> {
        let mut waits = [Vec::new(), Vec::new()];
        for _ in 0..times {
            for (at, waits) in waits.iter_mut().enumerate() {
                thread::sleep(pause);
                let begun = Instant::now();
                work(at)?;
                waits.push(begun.elapsed());
            }
        }
        for waits in &mut waits {
            waits.sort_unstable();
        }
        let [beside, alone] = waits;
        Ok(Self { what, beside, alone })
    }

    /// How many times as long the client waits beside others, when the longest waits are left out:
    /// one in `part` of them. So 2 compares the median, and 100 the 99th percentile. Chance decides
    /// which server is asked while the machine does other work, so a higher percentile counts where
    /// the client is alone.
    pub(crate) fn growth(&self, part: usize) -> f64 {
        let longer = self.beside.len() / part;
        all_but(longer, &self.beside).div_duration_f64(all_but(longer / 4, &self.alone))
    }

    /// Median and 99th percentile at both servers, and how many times as long they are beside
    /// others. [`Waits::growth`] is lower: it compares with a higher percentile.
    pub(crate) fn figures(&self) -> String {
        let figure = |(name, part): (&str, usize)| {
            let [alone, beside] =
                [&self.alone, &self.beside].map(|waits| all_but(waits.len() / part, waits));
            let ratio = beside.div_duration_f64(alone);
            format!("{name} {alone:.2?} alone, {beside:.2?} beside others ({ratio:.2} times)")
        };
        format!("{}: {}", self.what, [("median", 2), ("p99", 100)].map(figure).join(", "))
    }
}

/// The longest time when that many longer ones are left out.
fn all_but(longer: usize, sorted: &[Duration]) -> Duration {
    sorted[sorted.len() - 1 - longer]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_waits_that_are_longer_beside_others_count() {
        let up_to = |last| (1..=last).map(Duration::from_millis).collect::<Vec<_>>();
        let growth = |beside: Vec<Duration>, part| {
            Waits { what: "an answer", beside, alone: up_to(200) }.growth(part)
        };
        assert!(growth(up_to(200), 2) < 1.0 && growth(up_to(200), 100) <= 1.0);
        let slower = up_to(200).into_iter().map(|wait| wait * 10).collect::<Vec<_>>();
        assert!(growth(slower.clone(), 2) > 5.0 && growth(slower, 100) > 5.0);
        let mut few_are_slower = up_to(200);
        few_are_slower[190..].fill(Duration::from_secs(10));
        assert!(growth(few_are_slower.clone(), 2) < 1.0 && growth(few_are_slower, 100) > 5.0);
    }

    #[test]
    fn figures_give_both_waits_and_their_ratio() {
        let [alone, beside] = [2, 3].map(|ms| vec![Duration::from_millis(ms); 200]);
        let figures = Waits { what: "an answer", beside, alone }.figures();
        let p99 = "p99 2.00ms alone, 3.00ms beside others (1.50 times)";
        assert!(figures.ends_with(p99), "{figures}");
    }
}
