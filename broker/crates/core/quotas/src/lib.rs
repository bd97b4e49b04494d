//! Quotas: who shares a limit, how fast it is used, and how long who exceeds it has to wait.
//!
//! [`Limits`] finds the limit of a client. A [`Rate`] is the average of the last seconds: bytes and
//! request time are measured so, and a [`NamedRate`] also names its owner. A [`TokenBucket`]
//! fills steadily and may be overdrawn once: changes of topics are measured so. [`Meters`] keeps
//! one of them for each share of a limit. [`Arrivals`] are the connections that come.

mod bucket;
mod connections;
mod limits;
mod meters;
mod named;
mod rate;
mod recent;
mod waits;
mod window;

pub use bucket::TokenBucket;
pub use connections::{Arrival, Arrivals, ConnectionRates};
pub use limits::{Client, Entity, Limits, Name};
pub use meters::{Meter, Meters};
pub use named::{NamedRate, Reading};
pub use rate::Rate;
pub use recent::{REMEMBERED_MIN, Recent};
pub use window::Window;
