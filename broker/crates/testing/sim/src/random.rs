//! Seeded randomness for every decision in a simulation.

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// A seeded generator; clones share it.
#[derive(Clone, Debug)]
pub struct Random {
    inner: Arc<Mutex<StdRng>>,
}

impl Random {
    /// Creates a deterministic generator.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { inner: Arc::new(Mutex::new(StdRng::seed_from_u64(seed))) }
    }

    /// Creates an independent stream for a named choice. Renaming a choice changes every seed's
    /// run.
    #[must_use]
    pub fn named(seed: u64, choice: &str) -> Self {
        // FNV-1a, which stays the same in every version of the compiler.
        let hash = choice.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        Self::new(seed ^ hash)
    }

    /// Creates a child generator seeded from this one.
    #[must_use]
    pub fn fork(&self) -> Self {
        Self::new(self.number())
    }

    /// A random `u64`.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.with(RngExt::random)
    }

    /// A number of the range, which must not be empty.
    #[must_use]
    pub fn within(&self, range: Range<u64>) -> u64 {
        self.with(|random| random.random_range(range))
    }

    /// An index below `len`, which must not be 0.
    #[must_use]
    pub fn index(&self, len: usize) -> usize {
        self.with(|random| random.random_range(0..len))
    }

    /// True with this probability.
    #[must_use]
    pub fn chance(&self, probability: f64) -> bool {
        self.with(|random| random.random_bool(probability))
    }

    /// A duration in the given range of milliseconds.
    #[must_use]
    pub fn millis(&self, range: Range<u64>) -> Duration {
        Duration::from_millis(self.within(range))
    }

    /// A random element of `choices`, which must not be empty.
    #[must_use]
    pub fn pick<T: Copy>(&self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    fn with<T>(&self, draw: impl FnOnce(&mut StdRng) -> T) -> T {
        draw(&mut self.inner.lock().unpoisoned())
    }
}
