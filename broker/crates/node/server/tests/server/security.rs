//! Authentication, authorization and quotas, across every API in the route table.

mod access;
mod acls;
mod audit;
mod broker;
mod charges;
mod delegation_tokens;
mod envelope;
mod extreme_requests;
mod http_api;
mod kafka_cves;
mod large_requests;
mod memory;
mod quotas;
mod revocation;
mod samples;
mod sasl;
mod telemetry;
mod tenant_admin;
mod tenant_connections;
mod tenant_views;
mod tokens;
