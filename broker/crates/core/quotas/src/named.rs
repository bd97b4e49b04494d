//! Rates that metrics show: whose they are, and how long these clients had to wait.

use std::cmp::Ordering;
use std::time::Duration;

use crate::waits::Waits;
use crate::{Client, Rate, Window};

/// Names that are longer together are not kept: there may be 20,000 of them.
const NAMES_BYTES_MAX: usize = 256;

/// All who are not named. Who shares a limit has one of the names at least.
const OTHERS: Client<'static> = Client { user: "", client_id: "" };

/// What those who share a limit use, with their names.
#[derive(Clone, Debug)]
pub struct NamedRate {
    user: Box<str>,
    client_id: Box<str>,
    pub(crate) rate: Rate,
    waits: Waits,
}

/// What a [`NamedRate`] says at a moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Reading<'a> {
    /// Who shares the limit; without any name, these are all others together.
    pub client: Client<'a>,
    /// Average use, a second.
    pub rate: f64,
    /// Average wait of the requests that had to wait, ms. For all others together, the longest.
    pub wait_ms: f64,
}

impl NamedRate {
    pub(crate) fn of(sharers: Client<'_>) -> Self {
        let is_kept = sharers.user.len() + sharers.client_id.len() <= NAMES_BYTES_MAX;
        let Client { user, client_id } = if is_kept { sharers } else { OTHERS };
        Self {
            user: user.into(),
            client_id: client_id.into(),
            rate: Rate::default(),
            waits: Waits::default(),
        }
    }

    pub(crate) fn waited(&mut self, wait: Duration, now_ms: i64) {
        self.waits.add(wait, now_ms);
    }

    pub(crate) fn read(&mut self, window: Window, now_ms: i64) -> Reading<'_> {
        Reading {
            rate: self.rate.average(window, now_ms),
            wait_ms: self.waits.average_ms(now_ms),
            client: Client { user: &self.user, client_id: &self.client_id },
        }
    }
}

impl Reading<'_> {
    /// Who waits longest comes first, and then who uses most.
    fn order(&self, other: &Self) -> Ordering {
        let by_wait = other.wait_ms.total_cmp(&self.wait_ms);
        by_wait.then(other.rate.total_cmp(&self.rate))
    }
}

/// So many of the readings, in any order: the first by [`Reading::order`]. One more has all others.
pub(crate) fn busiest<'a>(
    readings: impl Iterator<Item = Reading<'a>>,
    most: usize,
) -> Vec<Reading<'a>> {
    let (mut named, mut others): (Vec<Reading<'a>>, Vec<Reading<'a>>) =
        readings.partition(|reading| reading.client != OTHERS);
    if named.len() > most {
        named.select_nth_unstable_by(most, Reading::order);
        others.extend(named.drain(most..));
    }
    let together = others.into_iter().reduce(|sum, reading| Reading {
        client: OTHERS,
        rate: sum.rate + reading.rate,
        wait_ms: sum.wait_ms.max(reading.wait_ms),
    });
    named.extend(together.map(|sum| Reading { client: OTHERS, ..sum }));
    named
}
