//! Short cluster simulations; `barnabas-sim` runs more. They share one test binary, so that the
//! broker is linked only once.

#![allow(unexpected_cfgs, reason = "tokio defines the tokio_unstable cfg")]

mod bucket;
mod combined;
mod determinism;
mod link;
mod schemas;
mod shares;
mod smoke;
mod tenants;
mod transactions;
