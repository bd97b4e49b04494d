//! The response to `GET /backup` on a broker's probe port.

use serde::{Deserialize, Serialize};

use crate::catalog::{GenerationSummary, Running};
pub use crate::read_back::LastVerified;

/// The path of the status. A node without a bucket, or without the broker role, responds with 404.
pub const PATH: &str = "/backup";
/// Marks the error of `check-bucket` for another cluster's prefix that has a complete backup. The
/// operator replaces the advice after the next semicolon with its own.
pub const FOREIGN_BACKUP_LABEL: &str = "whose latest backup is generation";

/// One broker's view of the cluster's backups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupStatus {
    /// `barnabas.backup.enable`.
    pub enabled: bool,
    /// The latest complete generation that this broker has seen.
    pub last_complete: Option<LastBackup>,
    /// The newest generation, if it is partial.
    pub last_partial: Option<LastPartial>,
    /// The last read-back after which no damage was known.
    pub last_verified: Option<LastVerified>,
    /// The damage that the read-back found, or why it failed. Only the coordinator has it.
    pub verify_error: Option<String>,
    /// The generation in progress.
    pub running: Option<Running>,
    /// Up to 10 partitions that the running generation waits for. Only the coordinator has them.
    pub waiting_for: Vec<String>,
    /// Why this broker's last attempt to upload or to coordinate failed, or a [stall](Self::stall).
    pub error: Option<String>,
    /// Why this broker's last scan for orphans failed, or which objects it missed.
    pub sweep_error: Option<String>,
    /// The ids of up to 100 topics whose objects are kept, because they are absent from the
    /// metadata without a recorded deletion. Only the coordinator has them.
    pub unknown_topics: Vec<String>,
    /// Names the topics whose logs went backwards, while their earlier backups are kept.
    pub rewind_warning: Option<String>,
}

/// The age at which a backup is overdue: three intervals and a minute.
#[must_use]
pub fn overdue_after_ms(interval_ms: i64) -> i64 {
    interval_ms.saturating_mul(3).saturating_add(60_000)
}

impl BackupStatus {
    /// Explains overdue backups that cause no error. Counts only the broker's `uptime_ms`.
    #[must_use]
    pub fn stall(
        &self,
        is_bucket_ready: bool,
        interval_ms: i64,
        uptime_ms: i64,
        now_ms: i64,
    ) -> Option<&'static str> {
        let limit_ms = overdue_after_ms(interval_ms);
        if !self.enabled || uptime_ms <= limit_ms {
            return None;
        }
        if !is_bucket_ready {
            return Some("the bucket is unavailable");
        }
        let age_ms = now_ms.saturating_sub(self.running?.started_ms);
        (age_ms > limit_ms).then_some("the running backup is overdue")
    }
}

/// A complete generation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastBackup {
    /// The generation's number.
    pub generation: u64,
    /// The recovery point, from which the backup's age is measured.
    pub started_ms: i64,
    /// The wall time of the completion.
    pub completed_ms: i64,
    /// The size of all record batches.
    pub log_bytes: u64,
    /// Whether credentials and secret files are included, which needs a backup key.
    pub has_credentials: bool,
}

/// A generation in which unavailable partitions kept their previous entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastPartial {
    /// The generation's number.
    pub generation: u64,
    /// The recovery point of the other partitions.
    pub started_ms: i64,
    /// The number of stale partitions.
    pub stale_count: usize,
    /// The names of up to 10 of them.
    pub stale_partitions: Vec<String>,
}

impl From<&GenerationSummary> for LastPartial {
    fn from(summary: &GenerationSummary) -> Self {
        Self {
            generation: summary.generation,
            started_ms: summary.started_ms,
            stale_count: summary.stale_count,
            stale_partitions: summary.stale_partitions.clone(),
        }
    }
}

impl From<&GenerationSummary> for LastBackup {
    fn from(summary: &GenerationSummary) -> Self {
        Self {
            generation: summary.generation,
            started_ms: summary.started_ms,
            completed_ms: summary.completed_ms,
            log_bytes: summary.log_bytes,
            has_credentials: summary.secrets.is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::part::Phase;

    #[test]
    fn stalls_after_three_intervals_and_a_minute() {
        let idle = BackupStatus { enabled: true, ..BackupStatus::default() };
        let running = Some(Running { generation: 1, started_ms: 0, phase: Phase::Data });
        let busy = BackupStatus { running, ..idle.clone() };
        for (status, is_bucket_ready, uptime_ms, now_ms, stalls) in [
            (&busy, true, 63_001, 63_001, true),
            (&busy, true, 63_001, 63_000, false),
            (&busy, true, 63_000, 63_001, false),
            (&idle, true, 63_001, 63_001, false),
            (&idle, false, 63_001, 63_001, true),
            (&BackupStatus::default(), false, 63_001, 63_001, false),
        ] {
            assert_eq!(status.stall(is_bucket_ready, 1_000, uptime_ms, now_ms).is_some(), stalls);
        }
    }
}
