//! The optional workloads of a seed, and the broker settings that they need.

use serde::Serialize;

use crate::random::Random;

/// `transaction.timeout.ms` of producers that keep their transactions open for long.
pub const LONG_TRANSACTION_MS: i32 = 30_000;

/// The optional clients of a simulation. Each runs in some seeds only, which keeps seeds cheap.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Workload {
    /// Transactional producers write to several partitions and commit offsets.
    pub transactions: bool,
    /// These producers recover by bumping their epoch with InitProducerId (KIP-360).
    pub epoch_bumps: bool,
    /// Further transactional producers keep their epoch across transactions (EndTxn before v5).
    pub epoch_keepers: bool,
    /// Further transactional producers keep their transactions open for many seconds.
    pub long_transactions: bool,
    /// Producers write keys and tombstones to a topic that is compacted all the time.
    pub compaction: bool,
    /// The leaders of transactional and compacted partitions change about once a second.
    pub leader_rotation: bool,
    /// Members of the share group, if there is one, quit with records, and its leaders change.
    pub sharer_churn: bool,
    /// Replication throttles are set, changed and removed.
    pub throttles: bool,
    /// `num.replica.fetchers` changes every few seconds.
    pub fetcher_changes: bool,
    /// Topics and partitions are created, configs changed and preferred leaders elected.
    pub administration: bool,
    /// Members of a consumer group commit, leave and disconnect without waiting for responses.
    pub hang_ups: bool,
    /// One more idempotent producer sends some batches with a wrong checksum.
    pub corrupt_batches: bool,
    /// Share group members often exceed the acquisition lock duration.
    pub slow_sharers: bool,
    /// Size of the large records that one more producer per partition writes; 0 for none.
    pub burst_bytes: usize,
    /// Leaders do not verify transactions, and a producer leaves one hanging. No other producer is
    /// transactional then: its late records could join its next transaction.
    pub hanging_transaction: bool,
    /// `log.cleaner.backoff.ms` if the seed has `compaction`.
    cleaner_backoff_ms: u64,
}

impl Workload {
    /// The workloads of a seed. `is_durable`: no fault loses acknowledged records, which the checks
    /// of transactions and compaction rely on.
    #[must_use]
    pub fn new(seed: u64, brokers: i32, is_durable: bool) -> Self {
        let choice = |name| Random::named(seed, name);
        let chance = |name, probability| choice(name).chance(probability);
        let transactions = is_durable && chance("transactions", 0.5);
        let epoch_keepers = transactions && chance("epoch keepers", 0.4);
        let long_transactions = transactions && chance("long transactions", 0.3);
        let compaction = is_durable && chance("compacted topic", 0.2);
        let is_rotation_useful = epoch_keepers || long_transactions || compaction;
        Self {
            transactions,
            epoch_bumps: transactions && chance("epoch bumps", 0.25),
            epoch_keepers,
            long_transactions,
            compaction,
            leader_rotation: brokers > 1 && is_rotation_useful && chance("leader rotation", 0.8),
            sharer_churn: chance("sharer churn", 0.3),
            throttles: brokers > 1 && chance("throttles", 0.25),
            fetcher_changes: brokers > 1 && chance("fetcher changes", 0.12),
            administration: chance("administration", 0.4),
            hang_ups: chance("hang-ups", 0.15),
            corrupt_batches: is_durable && chance("corrupt batches", 0.15),
            slow_sharers: chance("slow sharers", 0.4),
            burst_bytes: choice("bursts").pick(&[0, 0, 0, 0, 0, 0, 4_000, 16_000]),
            hanging_transaction: is_durable
                && !transactions
                && !compaction
                && chance("hanging transaction", 0.25),
            cleaner_backoff_ms: choice("cleaner backoff").within(100..500),
        }
    }

    /// Settings of all nodes. They take precedence over the scenario's other settings.
    #[must_use]
    pub fn settings(&self) -> Vec<(String, String)> {
        let mut settings = Vec::new();
        if self.long_transactions {
            settings.push(("transaction.max.timeout.ms", LONG_TRANSACTION_MS.to_string()));
        }
        if self.compaction {
            settings.push(("log.cleaner.backoff.ms", self.cleaner_backoff_ms.to_string()));
        }
        if self.hanging_transaction {
            settings.push(("transaction.partition.verification.enable", false.to_string()));
            // With checks 10 s apart, a new leader aborts the transaction within 30 s.
            settings.push(("transaction.max.timeout.ms", "5000".to_owned()));
        }
        settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn toggles_every_workload_across_seeds() {
        let mut seen = BTreeMap::<String, [usize; 2]>::new();
        for seed in 0..500 {
            let workload = serde_json::to_value(Workload::new(seed, 3, true)).unwrap();
            for (name, value) in workload.as_object().unwrap() {
                let runs = *value != false && *value != 0;
                seen.entry(name.clone()).or_default()[usize::from(runs)] += 1;
            }
        }
        seen.remove("cleaner_backoff_ms");
        assert!(seen.values().flatten().all(|count| *count > 25), "{seen:?}");
    }
}
