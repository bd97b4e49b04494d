//! Embedded formats and their media types.

use barnabas_http_api::{ApiError, ApiRequest, header};
use barnabas_schema::Format;

use crate::error::Result;

/// The media type of v2 bodies without records.
pub(crate) const V2: &str = "application/vnd.kafka.v2+json";
pub(crate) const JSON: &str = "application/json";

/// How keys and values are represented in a JSON body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Embedded {
    /// Base64.
    Binary,
    Json,
    /// UTF-8 text. In v2, this is Strimzi's `text` format.
    Text,
    Schema(Format),
}

impl Embedded {
    const ALL: [Self; 6] = [
        Self::Binary,
        Self::Json,
        Self::Text,
        Self::Schema(Format::Avro),
        Self::Schema(Format::Protobuf),
        Self::Schema(Format::Json),
    ];
    pub(crate) const NAMES: &str = "BINARY, JSON, STRING, AVRO, PROTOBUF or JSONSCHEMA";

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Binary => "BINARY",
            Self::Json => "JSON",
            Self::Text => "STRING",
            Self::Schema(Format::Avro) => "AVRO",
            Self::Schema(Format::Protobuf) => "PROTOBUF",
            Self::Schema(Format::Json) => "JSONSCHEMA",
        }
    }

    pub(crate) fn media_type(self) -> &'static str {
        match self {
            Self::Binary => "application/vnd.kafka.binary.v2+json",
            Self::Json => "application/vnd.kafka.json.v2+json",
            Self::Text => "application/vnd.kafka.text.v2+json",
            Self::Schema(Format::Avro) => "application/vnd.kafka.avro.v2+json",
            Self::Schema(Format::Protobuf) => "application/vnd.kafka.protobuf.v2+json",
            Self::Schema(Format::Json) => "application/vnd.kafka.jsonschema.v2+json",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        let found = Self::ALL.into_iter().find(|it| it.name().eq_ignore_ascii_case(name));
        found.or(name.eq_ignore_ascii_case("text").then_some(Self::Text))
    }

    fn from_media_type(text: &str) -> Option<Self> {
        let name = text.split(';').next()?.trim();
        Self::ALL.into_iter().find(|it| it.media_type().eq_ignore_ascii_case(name))
    }

    /// The format of a v2 produce request.
    pub(crate) fn of_body(request: &ApiRequest) -> Result<Self> {
        let media_type = request.media_type().unwrap_or_default();
        let found = Self::from_media_type(&media_type);
        found.or((media_type == V2).then_some(Self::Binary)).ok_or_else(|| {
            let message = "Set Content-Type to application/vnd.kafka.FORMAT.v2+json, where FORMAT \
                           is json, binary, text, avro, protobuf or jsonschema.";
            ApiError::new(415, message)
        })
    }

    /// The formats that `Accept` names, in its order.
    pub(crate) fn accepted(request: &ApiRequest) -> Vec<Self> {
        let accept = request.header(header::ACCEPT).unwrap_or_default();
        accept.split(',').filter_map(Self::from_media_type).collect()
    }
}

/// Rejects the media types that a web page can send to another site without a preflight request.
pub(crate) fn require_json(request: &ApiRequest) -> Result<()> {
    match request.media_type() {
        Some(name) if name == JSON || name.ends_with("+json") => Ok(()),
        _ => Err(ApiError::new(415, format!("Set Content-Type to {JSON} or {V2}."))),
    }
}
