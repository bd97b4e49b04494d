//! Reserves the bucket's prefix for this cluster.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_objects::{Condition, StoreError, probe};
use barnabas_partitions::LogDir;
use barnabas_runtime::machine;
use barnabas_storage::disk::{read_file, write_atomically};
use barnabas_tiering::layout::{CLAIM_KEY, is_valid_cluster_id};
use barnabas_tiering::{Claim, format};

use crate::bucket::ClusterBucket;
use crate::error::BucketError;

/// The file in each log directory that has the claim's token.
const TOKEN_FILE: &str = "bucket.token";
const TOKEN_BYTES_MAX: u64 = 1024;
/// Topic ids in a fingerprint, and likewise incarnation ids.
const FINGERPRINT_IDS: usize = 16;

impl ClusterBucket {
    /// Probes the store, and creates or verifies the claim. Writes are allowed if this succeeds,
    /// and stay allowed until a later call finds another cluster's claim.
    pub async fn claim(&self, image: &Image, dirs: &[Arc<LogDir>]) -> Result<(), BucketError> {
        let mut result = self.try_claim(image, dirs).await;
        if matches!(result, Err(BucketError::Store(StoreError::Conflict(_)))) {
            // Brokers that start together race for the claim.
            result = self.try_claim(image, dirs).await;
        }
        if self.store().is_err() || matches!(result, Err(BucketError::Claim(_))) {
            self.access.send_modify(|access| access.clone_from(&result));
        }
        result
    }

    async fn try_claim(&self, image: &Image, dirs: &[Arc<LogDir>]) -> Result<(), BucketError> {
        let cluster_id = self.cluster_id().to_owned();
        if !is_valid_cluster_id(&cluster_id) {
            return Err(BucketError::ClusterId(cluster_id));
        }
        let dirs: Vec<_> = dirs.iter().filter(|dir| !dir.is_offline()).cloned().collect();
        let readable = dirs.clone();
        let token = self.blocking(move || readable.iter().find_map(|dir| read_token(dir))).await?;
        let mut claim = Claim {
            cluster_id,
            token: token.unwrap_or_else(|| format!("{:032x}", machine::random::<u128>())),
            fingerprint: fingerprint(image),
            metadata_offset: image.provenance.offset,
        };
        let mut write = Some(Condition::Absent);
        if let Some(object) = self.reader().find(CLAIM_KEY).await? {
            let stored: Claim =
                format::decode(&object.bytes).map_err(BucketError::format(CLAIM_KEY))?;
            stored.verify(&claim.cluster_id, |id| id == claim.token || has_id(image, id))?;
            write = claim.supersedes(&stored).then_some(Condition::Matches(object.version));
            claim.token = stored.token;
        }
        // The probe writes, so it must follow the verification.
        if self.store().is_err() {
            probe(&self.unclaimed, machine::random()).await?;
        }
        // The token is durable first, so that a crash cannot lock the cluster out.
        let token = claim.token.clone();
        self.blocking(move || dirs.iter().try_for_each(|dir| write_token(dir, &token))).await??;
        if let Some(condition) = write {
            self.unclaimed.put(CLAIM_KEY, format::encode(&claim).into(), condition).await?;
        }
        Ok(())
    }
}

/// Random ids that only this cluster's metadata has. The choice rarely changes with new topics.
pub(crate) fn fingerprint(image: &Image) -> BTreeSet<String> {
    let topics: BTreeSet<_> = image.topics.iter().map(|topic| topic.id).collect();
    let brokers = image.cluster.brokers().map(|broker| broker.incarnation_id);
    let ids = topics.into_iter().take(FINGERPRINT_IDS).chain(brokers.take(FINGERPRINT_IDS));
    ids.map(|id| id.to_string()).collect()
}

fn has_id(image: &Image, id: &str) -> bool {
    id.parse().is_ok_and(|id| {
        image.topics.by_id(id).is_some()
            || image.cluster.brokers().any(|it| it.incarnation_id == id)
    })
}

/// An unreadable token counts as absent, which can only deny access.
fn read_token(dir: &LogDir) -> Option<String> {
    let content =
        read_file(dir.disk.as_ref(), &dir.path.join(TOKEN_FILE), TOKEN_BYTES_MAX).ok()??;
    Some(String::from_utf8(content).ok()?.trim().to_owned()).filter(|token| !token.is_empty())
}

fn write_token(dir: &LogDir, token: &str) -> Result<(), BucketError> {
    if read_token(dir).as_deref() == Some(token) {
        return Ok(());
    }
    write_atomically(dir.disk.as_ref(), &dir.path.join(TOKEN_FILE), token.as_bytes(), true)
        .inspect_err(|error| dir.handle_disk_error(error))
        .map_err(BucketError::local)
}
