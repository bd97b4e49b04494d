//! What a user or a tool sees of the custom resources, without a cluster. One program has all of
//! it: to link one takes as long as its tests.

#![expect(clippy::unwrap_used, reason = "a test stops where it fails")]

mod argo_cd;
mod cluster_pruning;
mod configs;
mod flux;
mod generated;
mod go;
mod kubernetes;
mod manual;
mod misspelled;
mod refused;
mod support;
