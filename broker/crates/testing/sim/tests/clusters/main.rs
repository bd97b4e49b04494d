//! Short simulations of whole clusters; `barnabas-sim` runs more. One program has all of them: each
//! would have a broker of its own in it.

#![allow(unexpected_cfgs, reason = "tokio_unstable is tokio's")]

mod determinism;
mod shares;
mod smoke;
mod transactions;
