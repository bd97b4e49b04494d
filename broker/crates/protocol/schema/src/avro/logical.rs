//! The logical types that have a readable form. As Avro specifies, invalid ones are ignored.

mod decimal;
mod strings;
mod temporal;

pub(super) use self::decimal::DecimalType;
pub(super) use self::strings::check_string;
pub(super) use self::temporal::TemporalType;
use super::model::Type;

/// Names the unit of a decimal, date or time. A reader with another unit gets other values.
pub(super) fn unit(schema: &Type) -> Option<String> {
    let name = schema.logical_type()?;
    if let Some(decimal) = DecimalType::of(schema) {
        return Some(format!("decimal with scale {}", decimal.scale));
    }
    let has_unit = name == "big-decimal" || TemporalType::of(schema).is_some();
    has_unit.then(|| name.trim_start_matches("local-").to_owned())
}
