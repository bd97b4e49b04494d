//! Usage in relation to a limit.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use crate::tenant::Limit;

/// The share of a limit from which brokers warn.
const NEAR_PERCENT: u128 = 80;

/// How close usage is to its limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Below 80 %.
    #[default]
    Normal,
    /// At least 80 %.
    Near,
    /// At or above the limit.
    Reached,
}

impl Level {
    /// The level of `used` under the limit `max`.
    #[must_use]
    pub fn of(used: u64, max: u64) -> Self {
        if used >= max {
            Self::Reached
        } else if u128::from(used) * 100 >= u128::from(max) * NEAR_PERCENT {
            Self::Near
        } else {
            Self::Normal
        }
    }
}

/// A tenant's usage of one limit. Displays as a message with the next step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitUsage {
    /// The tenant's name.
    pub tenant: Arc<str>,
    /// What is limited.
    pub limit: Limit,
    /// The usage, in the unit of the limit.
    pub used: u64,
    /// The value of the limit.
    pub max: u64,
}

impl Display for LimitUsage {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let Self { tenant, limit, used, max } = self;
        let remedy = match limit {
            Limit::StoredBytes => "delete records or topics, shorten retention",
            Limit::TransactionalIds => "remove idle ids with `barnabas transaction delete`",
            Limit::Schemas => "permanently delete unused versions",
            _ => "delete unused ones",
        };
        write!(
            formatter,
            "tenant {tenant} uses {used} of its limit {}={max}: {remedy}, or ask a cluster \
             administrator to raise the limit",
            limit.key()
        )
    }
}
