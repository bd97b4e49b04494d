//! A log-linear histogram.

/// Each power of two has `2^BITS` buckets, for a relative error of at most 1/64.
const BITS: u32 = 6;

/// Counts values in buckets whose width is proportional to the value.
#[derive(Clone, Debug, Default)]
pub(super) struct Histogram {
    /// At most 3776 buckets, which cover all of `u64`.
    buckets: Vec<u64>,
    count: u64,
    largest: u64,
}

impl Histogram {
    pub(super) fn add(&mut self, value: u64) {
        let index = index(value);
        if index >= self.buckets.len() {
            self.buckets.resize(index + 1, 0);
        }
        self.buckets[index] += 1;
        self.count += 1;
        self.largest = self.largest.max(value);
    }

    /// Returns the quantile `thousandths / 1000`, or `None` if the histogram is empty.
    pub(super) fn quantile(&self, thousandths: u64) -> Option<u64> {
        let rank = (self.count * thousandths).div_ceil(1000).max(1);
        let mut seen = 0;
        let found = self.buckets.iter().position(|count| {
            seen += count;
            seen >= rank
        });
        found.map(|index| upper(index).min(self.largest))
    }
}

/// Returns the bucket index of `value`.
fn index(value: u64) -> usize {
    let shift = (u64::BITS - value.leading_zeros()).saturating_sub(BITS + 1);
    let first = u64::from(shift) << BITS;
    usize::try_from(first + (value >> shift)).unwrap_or(usize::MAX)
}

/// Returns the inclusive upper bound of a bucket.
fn upper(index: usize) -> u64 {
    let shift = (index >> BITS).saturating_sub(1);
    let mantissa = u64::try_from(index - (shift << BITS)).unwrap_or(u64::MAX);
    (mantissa << shift) + ((1_u64 << shift) - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_error_is_bounded() {
        let mut last = 0;
        for shift in 0..u64::BITS {
            for value in [1_u64 << shift, (1 << shift) + (1 << shift) / 3, u64::MAX >> shift] {
                let upper = upper(index(value));
                assert!(upper >= value && upper - value <= value / 64, "{value} is in {upper}");
                last = last.max(index(value));
            }
        }
        assert_eq!(last, 3775);
        assert!((0..last).all(|at| index(upper(at)) == at && index(upper(at) + 1) == at + 1));
    }

    #[test]
    fn quantiles_approximate_exact_values() {
        let mut histogram = Histogram::default();
        assert_eq!(histogram.quantile(500), None);
        (1..=1000).for_each(|value| histogram.add(value * 10));
        for (thousandths, exact) in [(1, 10), (500, 5000), (990, 9900), (1000, 10_000)] {
            let found = histogram.quantile(thousandths).unwrap();
            assert!(found >= exact && found - exact <= exact / 64, "{found} is not {exact}");
        }
    }
}
