//! An API server and a broker that keep state, for tests.

pub(crate) mod api;
pub(crate) mod kafka;
