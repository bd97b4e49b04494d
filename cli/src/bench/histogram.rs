//! How often which value was seen, in little memory. Pure.

/// Each power of two has 2 to the power of this many buckets: a value is known to 1/64 of itself.
const BITS: u32 = 6;

/// Counts of values, in buckets that are as much wider as the values are larger.
#[derive(Clone, Debug, Default)]
pub(super) struct Histogram {
    /// At most 3776, which is enough for all values.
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

    /// The value that so many thousandths of all values do not exceed; none without values.
    pub(super) fn quantile(&self, thousandths: u64) -> Option<u64> {
        let wanted = (self.count * thousandths).div_ceil(1000).max(1);
        let mut seen = 0;
        let found = self.buckets.iter().position(|count| {
            seen += count;
            seen >= wanted
        });
        found.map(|index| upper(index).min(self.largest))
    }
}

/// The bucket of a value.
fn index(value: u64) -> usize {
    let shift = (u64::BITS - value.leading_zeros()).saturating_sub(BITS + 1);
    let first = u64::from(shift) << BITS;
    usize::try_from(first + (value >> shift)).unwrap_or(usize::MAX)
}

/// The largest value of a bucket.
fn upper(index: usize) -> u64 {
    let shift = (index >> BITS).saturating_sub(1);
    let mantissa = u64::try_from(index - (shift << BITS)).unwrap_or(u64::MAX);
    (mantissa << shift) + ((1_u64 << shift) - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_is_in_a_bucket_that_is_hardly_larger() {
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
    fn quantiles_are_those_of_the_values() {
        let mut histogram = Histogram::default();
        assert_eq!(histogram.quantile(500), None);
        (1..=1000).for_each(|value| histogram.add(value * 10));
        for (thousandths, exact) in [(1, 10), (500, 5000), (990, 9900), (1000, 10_000)] {
            let found = histogram.quantile(thousandths).unwrap();
            assert!(found >= exact && found - exact <= exact / 64, "{found} is not {exact}");
        }
    }
}
