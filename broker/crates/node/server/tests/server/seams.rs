//! The seams of access control and quotas, with every API of the table of routes; and what a
//! connection has to do before it gets there.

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
