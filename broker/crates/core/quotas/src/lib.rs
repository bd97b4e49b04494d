//! Client and connection quotas: limit lookup, usage tracking and throttle times.
//!
//! [`Limits`] resolves a client's quota. A [`Rate`] is a sliding-window average, used for bytes and
//! request time; a [`NamedRate`] adds the owner's name. A [`TokenBucket`] allows bursts and is used
//! for topic mutations. [`Meters`] holds one meter per quota entity. [`ConnectionRateLimiter`]
//! limits the connection rate. [`ReadScheduler`] shares a disk between readers, and [`FairQueue`]
//! shares memory or threads. A [`FairRate`] is a limit that several users share.

mod account;
mod bucket;
mod connections;
mod fair_queue;
mod fair_rate;
mod limits;
mod meters;
mod named;
mod rate;
mod read_scheduler;
mod recent;
mod waits;
mod window;

pub use account::{Account, Party};
pub use bucket::TokenBucket;
pub use connections::{ConnectionDecision, ConnectionRateLimiter, ConnectionRates};
pub use fair_queue::FairQueue;
pub use fair_rate::FairRate;
pub use limits::{Client, Entity, Limits, Name};
pub use meters::{Meter, Meters};
pub use named::{NamedRate, Reading, busiest};
pub use rate::Rate;
pub use read_scheduler::{ReadScheduler, Reader};
pub use recent::{RETAINED_MIN, RecentCache};
pub use window::Window;
