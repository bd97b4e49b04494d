//! Runs the reconciler against a simulated Kubernetes and Kafka, through [`Io`](super::Io).

mod api;
mod clients;
mod drains;
mod eviction;
mod extensions;
mod kafka;
mod network;
mod operator;
mod protocol;
mod releases;
mod rules;
mod secrets;
mod tests;
mod user;
mod volumes;
mod world;
