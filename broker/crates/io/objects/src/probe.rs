//! Checks that a store has the semantics that manifests rely on.

use bytes::Bytes;

use crate::bucket::Bucket;
use crate::error::StoreError;
use crate::store::{Condition, Version};

/// Writes, reads, lists and deletes one object below `probes/`. `unique` is a random number.
///
/// # Errors
///
/// Returns [`StoreError::Invalid`] if the store is unsuitable, or the error of a failed request.
pub async fn probe(bucket: &Bucket, unique: u64) -> Result<(), StoreError> {
    let key = format!("probes/{unique:016x}");
    // Without permission to list, S3 denies reads of missing objects. Fail before any write.
    bucket.find(&key).await?;
    let result = exercise(bucket, &key).await;
    result.and(bucket.delete(&key).await)?;
    require(bucket.find(&key).await?.is_none(), "returns deleted objects")
}

async fn exercise(bucket: &Bucket, key: &str) -> Result<(), StoreError> {
    let put = |text: &'static str, condition| bucket.put(key, Bytes::from(text), condition);
    let first = put("first", Condition::Absent).await?;
    require(is_conflict(put("again", Condition::Absent).await)?, "ignores If-None-Match")?;
    let second = put("second", Condition::Matches(first.clone())).await?;
    require(is_conflict(put("stale", Condition::Matches(first)).await)?, "ignores If-Match")?;
    let object = bucket.get(key).await?;
    require(object.bytes == "second" && object.version == second, "returns outdated objects")?;
    require(bucket.get_range(key, 1..4).await? == "eco", "returns wrong ranges")?;
    require(
        bucket.list("probes").await?.iter().any(|it| it.key == key),
        "does not list new objects",
    )
}

fn is_conflict(result: Result<Version, StoreError>) -> Result<bool, StoreError> {
    match result {
        Err(StoreError::Conflict(_)) => Ok(true),
        result => result.map(|_| false),
    }
}

fn require(holds: bool, defect: &str) -> Result<(), StoreError> {
    if holds {
        return Ok(());
    }
    Err(StoreError::Invalid(format!(
        "the object store {defect}, which can lose data: upgrade it, or use a store with \
         conditional writes and consistent reads"
    )))
}
