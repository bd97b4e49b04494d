//! Typed access to produce requests. They are parsed as [`Json`] instead of through serde, which
//! would reorder the members and round the numbers of a record.

use barnabas_http_api::{ApiError, parse_json_with};
use barnabas_schema::{Json, JsonError};
use base64::Engine;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};

use crate::error::{Result, invalid, within};
use crate::time;

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

pub(super) type Header = (String, Option<Vec<u8>>);

pub(super) fn parse(text: &[u8]) -> Result<Json> {
    parse_envelope(text, (0, &[]))
}

/// See [`Json::from_envelope`].
pub(super) fn parse_envelope(text: &[u8], embedded: (usize, &[&str])) -> Result<Json> {
    parse_json_with(text, |depth_max| {
        Json::from_envelope(text, depth_max, embedded).map_err(|error| not_json(&error))
    })
}

pub(super) fn not_json(error: &JsonError) -> ApiError {
    ApiError::new(400, format!("The request body is not valid JSON: {error}"))
}

pub(super) fn decode_base64(value: &Json) -> Option<Vec<u8>> {
    BASE64.decode(value.as_str()?).ok()
}

/// A JSON object. A null member counts as absent.
#[derive(Clone, Copy)]
pub(super) struct Fields<'a>(&'a Json);

impl<'a> Fields<'a> {
    /// Rejects unknown members: a misspelled `value` would otherwise produce a tombstone.
    pub(super) fn new(json: &'a Json, known: &[&str]) -> Result<Self> {
        let Some(members) = json.as_object() else {
            return Err(invalid(format!("expected an object, found {}", json.type_name())));
        };
        if let Some(name) = members.keys().find(|name| !known.contains(&name.as_str())) {
            let known = known.join(", ");
            return Err(invalid(format!("unknown field '{name:.50}', expected one of {known}")));
        }
        Ok(Self(json))
    }

    pub(super) fn get(self, name: &str) -> Option<&'a Json> {
        // The known names are so few that comparing them is faster than hashing one.
        let (_, value) = self.0.as_object()?.iter().find(|(it, _)| *it == name)?;
        Some(value).filter(|value| !value.is_null())
    }

    /// Copies members into a small object. An array or object becomes an empty array.
    pub(super) fn copy_scalars(self, names: &[&str]) -> Json {
        Json::object(names.iter().filter_map(|name| match self.get(name)? {
            Json::Array(_) | Json::Object(_) => Some((*name, Json::Array(Vec::new()))),
            scalar => Some((*name, scalar.clone())),
        }))
    }

    /// Converts a member. `expected` describes what `convert` accepts.
    pub(super) fn read<T>(
        self,
        name: &str,
        expected: &str,
        convert: impl FnOnce(&'a Json) -> Option<T>,
    ) -> Result<Option<T>> {
        let error = || invalid(format!("'{name}' must be {expected}"));
        self.get(name).map(|value| convert(value).ok_or_else(error)).transpose()
    }

    pub(super) fn text(self, name: &str) -> Result<Option<&'a str>> {
        self.read(name, "a string", Json::as_str)
    }

    pub(super) fn array(self, name: &str) -> Result<&'a [Json]> {
        Ok(self.read(name, "an array", Json::as_array)?.unwrap_or_default())
    }

    /// Accepts digits in a string too, as Jackson does.
    pub(super) fn integer(self, name: &str) -> Result<Option<i32>> {
        self.read(name, "an integer from 0 to 2147483647", |value| {
            let number = value.as_i64().or_else(|| value.as_str()?.parse().ok())?;
            i32::try_from(number).ok().filter(|number| *number >= 0)
        })
    }

    pub(super) fn timestamp_ms(self) -> Result<Option<i64>> {
        self.read("timestamp", time::EXPECTED, |value| {
            time::parse_ms(&value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        })
    }

    /// `key` is the member that holds a header's name.
    pub(super) fn headers(self, key: &str) -> Result<Vec<Header>> {
        let header = |json| {
            let fields = Self::new(json, &[key, "value"])?;
            let name = fields.text(key)?.ok_or_else(|| invalid(format!("'{key}' is required")))?;
            Ok((name.to_owned(), fields.read("value", "base64", decode_base64)?))
        };
        let headers: Result<_> = self.array("headers")?.iter().map(header).collect();
        headers.map_err(|error| within("headers", error))
    }
}
