//! The REST proxy: produce, consume and metadata over HTTP.
