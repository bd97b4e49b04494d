//! The values of `format` that are checked, and formats that replace a decimal `multipleOf`.

use std::error::Error;

use boon::{Compiler, Format};
use serde_json::Value;

use crate::json::decimal::Decimal;

/// Formats that `boon` checks in linear time.
pub(super) const CHECKED: [&str; 10] = [
    "date",
    "date-time",
    "email",
    "hostname",
    "ipv4",
    "ipv6",
    "json-pointer",
    "time",
    "uri",
    "uri-reference",
];

/// A format is a function pointer, so it cannot take its divisor from the schema.
macro_rules! decimal_formats {
    ($($places:literal)*) => {
        &[$(Format { name: concat!("multipleOf 1e-", $places), func: check_places::<$places> }),*]
    };
}
const DECIMALS: &[Format] = decimal_formats!(1 2 3 4 5 6 7 8 9 10 11 12);

pub(super) fn register(compiler: &mut Compiler) {
    compiler.enable_format_assertions();
    for format in DECIMALS {
        compiler.register_format(*format);
    }
}

/// The format of numbers with at most as many decimal places as `divisor`.
pub(super) fn for_places_of(divisor: Decimal) -> Option<&'static str> {
    Some(DECIMALS.get(usize::try_from(-divisor.exponent - 1).ok()?)?.name)
}

fn check_places<const PLACES: i32>(value: &Value) -> Result<(), Box<dyn Error>> {
    match value.as_f64().and_then(Decimal::new) {
        Some(number) if number.exponent < -PLACES => Err("too many decimal places".into()),
        _ => Ok(()),
    }
}
