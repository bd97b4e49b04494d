//! Exact conversion between JSON numbers and unscaled big-endian two's complement integers.

use crate::avro::binary::Result;
use crate::avro::model::{Kind, Type};
use crate::error::{DataError, DataErrorKind};
use crate::tree::Json;

/// Conversion takes quadratic time. This is PostgreSQL's highest declared precision.
const DIGITS_MAX: usize = 1000;

#[derive(Clone, Copy)]
pub(in crate::avro) struct DecimalType {
    precision: usize,
    pub(in crate::avro) scale: usize,
}

impl DecimalType {
    pub(in crate::avro) fn of(schema: &Type) -> Option<Self> {
        let precision_max = match schema.kind {
            Kind::Bytes => i32::MAX as usize,
            Kind::Fixed(size) => digits_within(size),
            _ => return None,
        };
        schema.logical_type().filter(|name| *name == "decimal")?;
        let count = |value: &Json| usize::try_from(value.as_i64()?).ok();
        let precision = count(schema.properties.get("precision")?)?;
        let scale = schema.properties.get("scale").map_or(Some(0), count)?;
        (scale.max(1)..=precision_max).contains(&precision).then_some(Self { precision, scale })
    }

    /// The shortest encoding of the JSON number `text`. Never rounds.
    pub(in crate::avro) fn encode(self, text: &str) -> Result<Vec<u8>> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = format!("{whole}{fraction}");
        let padded = all.trim_start_matches(['-', '0']);
        let digits = padded.trim_end_matches('0');
        if digits.is_empty() {
            return Ok(vec![0]);
        }
        let exponent = exponent.parse::<i32>().map_err(|_| self.out_of_range())?;
        let zeros = (self.scale + padded.len() - digits.len()) as i64 - fraction.len() as i64;
        let zeros = usize::try_from(zeros + i64::from(exponent)).map_err(|_| {
            DataError::new(format!("the decimal has more than {} places: round it", self.scale))
        })?;
        if digits.len() + zeros > self.precision.min(DIGITS_MAX) {
            return Err(self.out_of_range());
        }
        let digits = digits.bytes().map(|it| it - b'0').chain(std::iter::repeat_n(0, zeros));
        let mut bytes = vec![0];
        bytes.extend(rebase::<10, { 1 << 32 }>(digits).flat_map(u32::to_be_bytes));
        if text.starts_with('-') {
            negate(&mut bytes);
        }
        Ok(without_padding(&bytes).to_vec())
    }

    /// `None` if the number would not encode again.
    pub(in crate::avro) fn decode(self, bytes: &[u8]) -> Option<Json> {
        let sign = if *bytes.first()? >= 0x80 { "-" } else { "" };
        let digits = digits(bytes).filter(|it| it.len() <= self.precision)?;
        if digits.len().max(self.scale) > DIGITS_MAX {
            return None;
        }
        let padded = format!("{digits:0>width$}", width = self.scale + 1);
        let (whole, fraction) = padded.split_at(padded.len() - self.scale);
        let point = if fraction.is_empty() { "" } else { "." };
        Json::parse(&format!("{sign}{whole}{point}{fraction}")).ok()
    }

    pub(in crate::avro) fn check_precision(self, bytes: &[u8]) -> Result<()> {
        let size = without_padding(bytes).len();
        let count = || digits(bytes).map_or_else(|| digits_within(size - 1), |it| it.len());
        if digits_within(size) < self.precision || count() <= self.precision {
            return Ok(());
        }
        Err(DataErrorKind::DecimalBytes.with(format!(
            "read as bytes, the string exceeds the decimal's precision of {}: write a JSON number",
            self.precision
        )))
    }

    fn out_of_range(self) -> DataError {
        DataError::new(format!(
            "the decimal exceeds a precision of {} at scale {}: correct the value or the schema",
            self.precision.min(DIGITS_MAX),
            self.scale
        ))
    }
}

/// The highest precision whose values all fit in `size` bytes.
fn digits_within(size: usize) -> usize {
    (std::f64::consts::LOG10_2 * (8.0 * size as f64 - 1.0)) as usize
}

/// The digits of the magnitude; empty for zero. `None` far beyond [`DIGITS_MAX`].
fn digits(bytes: &[u8]) -> Option<String> {
    let mut bytes = Some(without_padding(bytes)).filter(|it| it.len() <= DIGITS_MAX / 2)?.to_vec();
    if bytes.first().is_some_and(|it| *it >= 0x80) {
        negate(&mut bytes);
    }
    let groups = rebase::<256, 1_000_000_000>(bytes.into_iter()).map(|it| format!("{it:09}"));
    Some(groups.collect::<String>().trim_start_matches('0').to_owned())
}

/// Converts digits between bases, most significant first. `FROM` is less than `TO`.
fn rebase<const FROM: u64, const TO: u64>(
    digits: impl Iterator<Item = u8>,
) -> impl Iterator<Item = u32> {
    let mut limbs = Vec::<u32>::new();
    for digit in digits {
        let mut carry = u64::from(digit);
        for limb in &mut limbs {
            carry += u64::from(*limb) * FROM;
            (*limb, carry) = ((carry % TO) as u32, carry / TO);
        }
        limbs.extend((carry > 0).then_some(carry as u32));
    }
    limbs.into_iter().rev()
}

fn negate(bytes: &mut [u8]) {
    let mut carry = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carry) = (!*byte).overflowing_add(carry.into());
    }
}

fn without_padding(mut bytes: &[u8]) -> &[u8] {
    while let [0, 0..=0x7f, ..] | [0xff, 0x80..=0xff, ..] = bytes {
        bytes = &bytes[1..];
    }
    bytes
}
