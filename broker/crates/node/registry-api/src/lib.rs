//! The Schema Registry's log replay, writer and HTTP routes.
