//! A tenant's usage and limits, as clients query them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::level::Level;
use crate::tenant::Limit;

/// Stands for the rules and limits on topics, whose rejections are counted together.
pub const TOPIC_POLICY: &str = "policy";
const LIMIT_PREFIX: &str = "max.";
const REJECTED_PREFIX: &str = "rejected.";
const LOCAL_BYTES: &str = "localBytes";
const REMOTE_BYTES: &str = "remoteBytes";

/// A tenant's current usage and limits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TenantUsage {
    /// The tenant's name.
    pub name: Arc<str>,
    /// The limits that are set.
    pub limits: BTreeMap<Limit, u64>,
    /// The usage that is measured; for a [per-broker](is_per_broker) limit, of the busiest broker.
    pub used: BTreeMap<Limit, u64>,
    /// The stored bytes on the leaders' volumes.
    pub local_bytes: Option<u64>,
    /// The stored bytes in the bucket. Some of them are also local.
    pub remote_bytes: Option<u64>,
    /// The seconds since the last rejection, by the key of a limit or [`TOPIC_POLICY`].
    pub rejected: BTreeMap<String, u64>,
}

impl TenantUsage {
    /// The name and value of a broker's DescribeConfigs entry.
    #[must_use]
    pub fn entry(&self) -> (String, String) {
        let used = self.used.iter().map(|(limit, used)| format!("{}={used}", limit.key()));
        let limits =
            self.limits.iter().map(|(limit, max)| format!("{LIMIT_PREFIX}{}={max}", limit.key()));
        let bytes = [(LOCAL_BYTES, self.local_bytes), (REMOTE_BYTES, self.remote_bytes)];
        let bytes = bytes.into_iter().filter_map(|(key, bytes)| Some(format!("{key}={}", bytes?)));
        let rejected = self.rejected.iter().map(|(key, s)| format!("{REJECTED_PREFIX}{key}={s}"));
        let all: Vec<String> = used.chain(limits).chain(bytes).chain(rejected).collect();
        (self.name.to_string(), all.join(" "))
    }

    /// Adds the value of one broker's [entry](Self::entry). Skips the keys of later releases.
    pub fn merge(&mut self, value: &str) {
        for (key, number) in value.split(' ').filter_map(|pair| pair.split_once('=')) {
            let Ok(number) = number.parse::<u64>() else { continue };
            if let Some(limit) = key.strip_prefix(LIMIT_PREFIX).and_then(Limit::from_key) {
                self.limits.insert(limit, number);
            } else if let Some(limit) = Limit::from_key(key) {
                let used = self.used.entry(limit).or_default();
                *used = number.max(*used);
            } else if let Some(reason) = key.strip_prefix(REJECTED_PREFIX) {
                let seconds = self.rejected.entry(reason.to_owned()).or_insert(number);
                *seconds = number.min(*seconds);
            } else if key == LOCAL_BYTES {
                self.local_bytes = self.local_bytes.max(Some(number));
            } else if key == REMOTE_BYTES {
                self.remote_bytes = self.remote_bytes.max(Some(number));
            }
        }
    }
}

/// A tenant's usage of one resource.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// The key of a limit, the name of a storage tier's size, or [`TOPIC_POLICY`].
    pub resource: &'static str,
    /// `None` if it is not measured yet.
    pub used: Option<u64>,
    /// `None` if unlimited.
    pub limit: Option<u64>,
    /// `None` if no running broker has rejected a request for this resource.
    pub rejected_seconds_ago: Option<u64>,
}

impl Usage {
    /// The resources that the brokers measure or limit, and those that have caused a rejection.
    #[must_use]
    pub fn of(tenant: &TenantUsage) -> Vec<Self> {
        let limits = Limit::ALL
            .map(|it| (it.key(), tenant.used.get(&it).copied(), tenant.limits.get(&it).copied()));
        let others = [
            (LOCAL_BYTES, tenant.local_bytes, None),
            (REMOTE_BYTES, tenant.remote_bytes, None),
            (TOPIC_POLICY, None, None),
        ];
        let all = limits.into_iter().chain(others).map(|(resource, used, limit)| {
            let rejected_seconds_ago = tenant.rejected.get(resource).copied();
            Self { resource, used, limit, rejected_seconds_ago }
        });
        // Without a limit, the sum of retention configs is meaningless: topics need not set one.
        let reserved = [Limit::StorageBytes, Limit::RemoteStorageBytes].map(Limit::key);
        all.filter(|it| {
            it.limit.or(it.rejected_seconds_ago).is_some()
                || (it.used.is_some() && !reserved.contains(&it.resource))
        })
        .collect()
    }

    /// The used share of the limit, rounded down.
    #[must_use]
    pub fn percent(&self) -> Option<i64> {
        let percent = (u128::from(self.used?) * 100).checked_div(u128::from(self.limit?))?;
        i64::try_from(percent).ok()
    }

    /// The name of the [`Level`].
    #[must_use]
    pub fn status(&self) -> Option<&'static str> {
        Some(match Level::of(self.used?, self.limit?) {
            Level::Normal => "ok",
            Level::Near => "near",
            Level::Reached => "reached",
        })
    }
}

/// Whether each broker applies the limit separately.
#[must_use]
pub fn is_per_broker(limit: Limit) -> bool {
    matches!(
        limit,
        Limit::SharedProducerByteRate
            | Limit::SharedConsumerByteRate
            | Limit::SharedRequestPercentage
            | Limit::Connections
            | Limit::ProducerIdRate
    )
}
