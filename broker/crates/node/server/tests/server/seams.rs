//! Authentication, authorization and quotas, across every API in the route table.

mod absurd;
mod access;
mod acls;
mod broker;
mod charges;
mod delegation_tokens;
mod envelope;
mod holes;
mod long;
mod quotas;
mod samples;
mod sasl;
mod strangers;
mod telemetry;
mod tokens;
