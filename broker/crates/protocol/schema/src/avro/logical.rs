//! The logical types that have a readable form. As Avro specifies, invalid ones are ignored.

mod decimal;
mod temporal;

pub(super) use self::decimal::DecimalType;
pub(super) use self::temporal::TemporalType;
