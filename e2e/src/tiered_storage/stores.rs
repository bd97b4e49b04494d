//! The store client, tiered storage and backups against real object stores.

use std::path::Path;

use barnabas_cloud_stores::CloudStores;
use barnabas_objects::{Bucket, Condition, PAGE_OBJECTS, PART_BYTES, StoreError, probe};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::results::Tally;
use bytes::Bytes;
use futures::future::join_all;

use super::comparison;
use crate::cli::backups;
use crate::object_store::{Store, StoreKind};

/// Checks the requests that the scripted server of the unit tests cannot judge, then runs brokers
/// and the CLI on the store.
///
/// # Errors
///
/// Fails if the store does not start.
pub fn run(kind: StoreKind, cli: &Path, broker: &Path) -> Result<Tally> {
    let store = Store::start(kind)?;
    let settings = store.settings("a/b")?;
    let open = || Bucket::open(&CloudStores, &settings);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (bucket, mut tally) = (open()?, Tally::default());
    tally.check("probe", || Ok(runtime.block_on(probe(&bucket, 1))?));
    tally.check("multipart upload", || runtime.block_on(multipart(&bucket)));
    tally.check("listing in pages", || runtime.block_on(pages(&bucket)));
    tally.check("concurrent conditional writes", || runtime.block_on(races(&bucket)));
    tally
        .check("tiered storage", || comparison::with_directory(broker, &store.settings("tiered")?));
    tally.check("backup and restore", || backups::check(cli, broker, Some(&store)));
    if kind == StoreKind::LockedMinio {
        tally.check("objects are locked and encrypted", || protection(&store));
    }
    if kind == StoreKind::Minio {
        tally.check("recovery from versions", || backups::recover_versions(cli, broker, &store));
    }
    tally.check("wrong key", || {
        std::fs::write(store.secret_key_file(), "wrongkey")?;
        let result = runtime.block_on(probe(&open()?, 2));
        ensure!(matches!(result, Err(StoreError::Denied(_))), "{result:?}");
        Ok(())
    });
    Ok(tally)
}

/// Checks a multipart upload, a conditional write and an object that a broker wrote.
fn protection(store: &Store) -> Result<()> {
    for key in ["a/b/large", "a/b/manifest", "tiered/cluster.json"] {
        let headers = store.headers(key)?;
        for header in ["object-lock-mode: compliance", "server-side-encryption: aws:kms"] {
            ensure!(headers.contains(header), "{key} lacks {header}: {headers}");
        }
    }
    Ok(())
}

async fn multipart(bucket: &Bucket) -> Result<()> {
    let content = Bytes::from(b"abcdefg".repeat(PART_BYTES / 2));
    let mut writer = bucket.writer("large")?;
    writer.write(content.clone()).await?;
    ensure!(bucket.find("large").await?.is_none(), "an unfinished object is visible");
    writer.finish().await?;
    ensure!(bucket.get("large").await?.bytes == content, "the content differs");
    let size = bucket.size("large").await?;
    let tail = bucket.get_range("large", size - 7..size).await?;
    ensure!(tail == "abcdefg", "the object ends with {tail:?}");
    ensure!(bucket.get_range("large", size - 7..size + 1).await.is_err(), "read beyond the end");
    Ok(())
}

async fn pages(bucket: &Bucket) -> Result<()> {
    let keys = (0..PAGE_OBJECTS + 50).map(|it| format!("pages/{}/{it}", it % 12));
    let mut keys: Vec<String> = keys.collect();
    keys.sort();
    for key in keys.iter().map(String::as_str).chain(["pages2/other"]) {
        bucket.put(key, "x".into(), Condition::None).await?;
    }
    let listed = bucket.list("pages").await?;
    ensure!(listed.iter().map(|it| &it.key).eq(&keys), "listed {} objects", listed.len());
    Ok(())
}

async fn races(bucket: &Bucket) -> Result<()> {
    const WRITERS: u8 = 8;
    let mut condition = Condition::Absent;
    for round in 0..8 {
        let put = |it| bucket.put("manifest", vec![round, it].into(), condition.clone());
        // MinIO closes the connection after a conflict without announcing it, so each pooled
        // connection can fail one request. A repeated write that was stored would leave no winner.
        let write = |it| async move {
            for _ in 0..WRITERS {
                let result = put(it).await;
                if !matches!(result, Err(StoreError::Unavailable(_))) {
                    return result;
                }
            }
            put(it).await
        };
        let mut results = join_all((0..WRITERS).map(write)).await;
        results.retain(|it| !matches!(it, Err(StoreError::Conflict(_))));
        let version = bucket.get("manifest").await?.version;
        ensure!(results == [Ok(version.clone())], "winners of round {round}: {results:?}");
        condition = Condition::Matches(version);
    }
    Ok(())
}
