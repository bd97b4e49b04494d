//! CRD tests that need no cluster. They share one binary because linking takes as long as running
//! them.

#![expect(clippy::unwrap_used, reason = "tests may panic")]

mod admission;
mod argo_cd;
mod cluster_pruning;
mod configs;
mod examples;
mod flux;
mod generated;
mod go;
mod kubernetes;
mod manual;
mod misspelled;
mod node_ports;
mod oauth;
mod support;
mod tiered_storage;
