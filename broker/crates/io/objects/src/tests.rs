use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join_all, pending};
use tempfile::TempDir;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(120);

fn bucket(store: impl ObjectStore + 'static) -> Bucket {
    Bucket::new(Arc::new(store), TIMEOUT)
}

fn directory(dir: &TempDir) -> Bucket {
    bucket(DirectoryStore::new(dir.path().join("root")))
}

fn both(dir: &TempDir) -> [Bucket; 2] {
    [bucket(MemoryStore::default()), directory(dir)]
}

async fn keys(bucket: &Bucket, directory: &str) -> Vec<String> {
    bucket.list(directory).await.unwrap().into_iter().map(|it| it.key).collect()
}

/// Ignores the selected conditions, and hangs in uploads.
#[derive(Debug)]
struct Defective(MemoryStore, fn(&Condition) -> bool);

impl ObjectStore for Defective {
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object> {
        self.0.get(key)
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        self.0.get_range(key, range)
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        self.0.size(key)
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version> {
        self.0.put(key, bytes, if self.1(&condition) { Condition::None } else { condition })
    }

    fn upload<'a>(&'a self, _: &'a str) -> Reply<'a, Box<dyn Upload>> {
        Box::pin(pending())
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.0.delete(key)
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page> {
        self.0.list(prefix, token)
    }
}

#[tokio::test]
async fn probe_passes_and_leaves_nothing() {
    let dir = TempDir::new().unwrap();
    for bucket in both(&dir) {
        probe(&bucket, 1).await.unwrap();
        assert!(keys(&bucket, "").await.is_empty());
        assert_eq!(bucket.counts(Operation::Put), RequestCounts { requests: 4, errors: 0 });
    }
    assert!(!dir.path().join("root/probes").exists());
}

#[tokio::test]
async fn probe_rejects_ignored_conditions() {
    for (store, header) in [
        (Defective(MemoryStore::default(), |it| *it == Condition::Absent), "If-None-Match"),
        (Defective(MemoryStore::default(), |it| *it != Condition::Absent), "If-Match"),
    ] {
        let bucket = bucket(store);
        assert!(probe(&bucket, 1).await.unwrap_err().to_string().contains(header));
        assert!(keys(&bucket, "").await.is_empty());
    }
}

#[tokio::test]
async fn missing_objects_and_short_ranges_are_errors() {
    let dir = TempDir::new().unwrap();
    for bucket in both(&dir) {
        bucket.delete("a/b").await.unwrap();
        let version = bucket.put("a/b", "abc".into(), Condition::Absent).await.unwrap();
        assert_eq!(bucket.size("a/b").await, Ok(3));
        assert_eq!(bucket.size("a").await, Err(StoreError::NotFound("a".into())));
        for range in [2..4, 5..6, 0..u64::MAX] {
            assert!(matches!(bucket.get_range("a/b", range).await, Err(StoreError::Invalid(_))));
        }
        bucket.delete("a/b").await.unwrap();
        let result = bucket.put("a/b", "d".into(), Condition::Matches(version)).await;
        assert_eq!(result, Err(StoreError::Conflict("a/b".into())));
    }
}

#[tokio::test]
async fn rejects_invalid_keys_and_read_only_changes() {
    let bucket = bucket(MemoryStore::default());
    for key in ["", "/a", "a/", "a//b", "a/../b", ".lock", "a b", "a%2f"] {
        assert!(matches!(bucket.get(key).await, Err(StoreError::Invalid(_))), "{key}");
        assert!(bucket.delete(key).await.is_err(), "{key}");
    }
    bucket.put("a", "old".into(), Condition::None).await.unwrap();
    let reader = bucket.read_only();
    assert!(reader.put("a", "new".into(), Condition::None).await.is_err());
    assert!(reader.writer("a").is_err() && reader.delete("a").await.is_err());
    assert_eq!(reader.get("a").await.unwrap().bytes, "old");
}

#[tokio::test]
async fn lists_each_key_once_across_pages() {
    let dir = TempDir::new().unwrap();
    let [memory, directory] = both(&dir);
    // `-` sorts before the slash, and `0` after it.
    let mut expected: Vec<String> = (0..PAGE_OBJECTS).map(|it| format!("a/b/{it:04}")).collect();
    expected.insert(0, "a/b-c".into());
    expected.extend(["a/b0".into(), "ab".into()]);
    std::fs::create_dir_all(dir.path().join("root/a/b")).unwrap();
    for key in &expected {
        memory.put(key, Bytes::new(), Condition::None).await.unwrap();
        std::fs::write(dir.path().join("root").join(key), "").unwrap();
    }
    for bucket in [memory, directory] {
        assert_eq!(keys(&bucket, "").await, expected);
        assert_eq!(keys(&bucket, "a").await, expected[..expected.len() - 1]);
        assert_eq!(keys(&bucket, "a/b/").await, expected[1..=PAGE_OBJECTS]);
    }
}

#[tokio::test]
async fn writer_publishes_only_when_finished() {
    let dir = TempDir::new().unwrap();
    let content = Bytes::from(b"abcdefg".repeat(PART_BYTES / 7 + 2));
    for bucket in both(&dir) {
        for size in [3, content.len()] {
            let key = size.to_string();
            let mut writer = bucket.writer(&key).unwrap();
            writer.write(content.slice(..2)).await.unwrap();
            writer.write(content.slice(2..size)).await.unwrap();
            assert_eq!(bucket.find(&key).await, Ok(None));
            writer.finish().await.unwrap();
            assert!(bucket.get(&key).await.unwrap().bytes == content[..size]);
        }
    }
}

#[tokio::test]
async fn download_reuses_only_parts_that_are_no_longer_in_use() {
    let dir = TempDir::new().unwrap();
    let (bucket, mut buffers) = (directory(&dir), PartBuffers::default());
    bucket.put("a", "abcdefgh".into(), Condition::None).await.unwrap();
    let mut read = async |range| {
        let part = bucket.get_range_into("a", range, buffers.take()).await.unwrap();
        buffers.track(&part);
        part
    };
    let (first, second) = (read(0..3).await, read(3..6).await);
    assert_eq!([&first, &second], ["abc", "def"]);
    let address = first.as_ptr();
    drop(first);
    let third = read(6..8).await;
    assert_eq!([&second, &third], ["def", "gh"]);
    assert_eq!(third.as_ptr(), address);
}

#[tokio::test(start_paused = true)]
async fn writer_cannot_finish_after_a_timeout() {
    let bucket = bucket(Defective(MemoryStore::default(), |_| false));
    let mut writer = bucket.writer("a").unwrap();
    assert_eq!(writer.write(vec![0; PART_BYTES].into()).await, Err(StoreError::Timeout(TIMEOUT)));
    assert!(writer.finish().await.is_err());
    assert_eq!(bucket.counts(Operation::Put), RequestCounts { requests: 1, errors: 1 });
}

#[tokio::test]
async fn one_of_concurrent_directory_writers_wins() {
    let dir = &TempDir::new().unwrap();
    let version = &directory(dir).put("a", "old".into(), Condition::Absent).await.unwrap();
    let write = |n: u8| async move {
        directory(dir).put("a", vec![n].into(), Condition::Matches(version.clone())).await
    };
    let mut results = join_all((0..8).map(write)).await;
    results.retain(|it| !matches!(it, Err(StoreError::Conflict(_))));
    assert_eq!(results, [Ok(directory(dir).get("a").await.unwrap().version)]);
}

#[tokio::test]
async fn directory_removes_only_abandoned_uploads() {
    let dir = TempDir::new().unwrap();
    let (store, staging) = (DirectoryStore::new(dir.path().into()), dir.path().join(".staging"));
    let running = store.upload("running").await.unwrap();
    std::fs::write(staging.join("crashed"), "").unwrap();
    drop(store.upload("dropped").await.unwrap());
    running.complete().await.unwrap();
    assert_eq!(std::fs::read_dir(staging).unwrap().count(), 0);
    assert_eq!(keys(&bucket(store), "").await, ["running"]);
}

#[test]
fn parses_urls() {
    for text in ["s3://b", "gs://b.c/p/q", "az://c/p", "file:///my data/.b"] {
        assert_eq!(format!("{text}/").parse::<BucketUrl>().unwrap().to_string(), text);
    }
    for text in ["b", "s3://", "s3:///p", "s3://b/../p", "s3://id:key@b", "file://b/p", "file:///"]
    {
        assert!(text.parse::<BucketUrl>().is_err(), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_uploads_share_their_deadlines() {
    let requests = requests::Requests::new(TIMEOUT);
    let upload = |timeouts: u32| {
        let transfer = async move {
            tokio::time::sleep(TIMEOUT * timeouts).await;
            Ok(())
        };
        requests.upload(PART_BYTES, Box::pin(transfer))
    };
    let results = join_all([2, 2, 9].map(upload)).await;
    assert_eq!(results, [Ok(()), Ok(()), Err(StoreError::Timeout(TIMEOUT * 3))]);
    assert_eq!(upload(2).await, Err(StoreError::Timeout(TIMEOUT)));
}
