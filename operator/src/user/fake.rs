//! An API server and a broker that keep state, for tests.

pub(super) mod api;
pub(super) mod kafka;
