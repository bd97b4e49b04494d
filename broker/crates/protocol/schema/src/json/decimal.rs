//! Exact divisibility of decimal numbers. In binary floating point, 19.99 is no multiple of 0.01.

/// The magnitude `digits` × 10^`exponent`, where `digits` has no trailing zeros.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Decimal {
    pub(super) digits: u64,
    pub(super) exponent: i32,
}

impl Decimal {
    /// The shortest decimal that rounds to `value`. `None` if `value` is not finite.
    pub(super) fn new(value: f64) -> Option<Self> {
        let text = format!("{:e}", value.abs());
        let (mantissa, exponent) = text.split_once('e')?;
        let digits = mantissa.replace('.', "");
        let exponent = exponent.parse::<i32>().ok()? + 1 - digits.len() as i32;
        Some(Self { digits: digits.parse().ok()?, exponent })
    }

    pub(super) fn is_multiple_of(self, divisor: Self) -> bool {
        let Some(remainder) = self.digits.checked_rem(divisor.digits) else { return false };
        let shifts = divisor.exponent..self.exponent;
        self.digits == 0
            || self.exponent >= divisor.exponent
                && shifts.fold(remainder, |rest, _| rest * 10 % divisor.digits) == 0
    }

    /// Whether the fraction has a finite binary representation, like 0.25.
    pub(super) fn is_binary(self) -> bool {
        let fives = 5u64.checked_pow(self.exponent.min(0).unsigned_abs());
        fives.is_some_and(|fives| self.digits.is_multiple_of(fives))
    }
}
