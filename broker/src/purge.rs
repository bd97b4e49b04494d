//! `purge-topic` and `purge-unreadable-backups`, which give up objects that the sweeper keeps.

use std::error::Error;

use barnabas_backup_core::{Catalog, catalog_key};
use barnabas_backup_store::{BackupReader, ReadError};
use barnabas_cloud_stores::CloudStores;
use barnabas_objects::{Bucket, Condition, StoreError, StoreSettings};
use barnabas_tiering::layout::{data_prefix, deletion_key, manifests_prefix};
use barnabas_wire::Uuid;
use tokio::runtime::Builder;

use crate::check_bucket;
use crate::cli::CheckBucketArguments;
use crate::error::StartError;

/// The number of conditional writes that may lose against those of the backup coordinator.
const CATALOG_ATTEMPTS: usize = 20;

/// What to give up.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    Topic(Uuid),
    /// One generation, or else all backups with an unreadable topic list.
    Backups {
        generation: Option<u64>,
        dry_run: bool,
    },
}

pub(crate) fn command(arguments: &CheckBucketArguments, target: Target) -> Result<(), StartError> {
    let store = check_bucket::read(arguments)?.store;
    let runtime =
        Builder::new_current_thread().enable_all().build().map_err(StartError::Runtime)?;
    let result = runtime.block_on(purge(&store, arguments.cluster_id.as_deref(), target));
    runtime.shutdown_background();
    let url = store.url.to_string();
    result.map_err(|cause| StartError::BucketCheck { url, cause: cause.to_string() })
}

async fn purge(
    store: &StoreSettings,
    cluster_id: Option<&str>,
    target: Target,
) -> Result<(), Box<dyn Error>> {
    let bucket = Bucket::open(&CloudStores, store)?;
    let reader = BackupReader::open(&bucket).await?;
    let owner = reader.cluster_id();
    if cluster_id.is_some_and(|expected| expected != owner) {
        return Err(format!("the prefix belongs to cluster {owner}: check the URL").into());
    }
    match target {
        Target::Topic(id) => purge_topic(&bucket, &reader, id).await,
        Target::Backups { generation, dry_run } => {
            purge_backups(&bucket, &reader, generation, dry_run).await
        }
    }
}

async fn purge_topic(
    bucket: &Bucket,
    reader: &BackupReader,
    id: Uuid,
) -> Result<(), Box<dyn Error>> {
    let owner = reader.cluster_id();
    let mut is_known = reader.catalog().await?.deleted_topics.iter().any(|it| it.id == id);
    for directory in [format!("{}{id}", manifests_prefix(owner)), data_prefix(owner, id)] {
        is_known = is_known || !bucket.list(&directory).await?.is_empty();
    }
    if !is_known {
        return Err(format!("topic {id} has no objects: check the ID").into());
    }
    bucket.put(&deletion_key(owner, id), "".into(), Condition::None).await?;
    println!("Recorded the deletion of topic {id}. Brokers delete its objects unless it exists.");
    Ok(())
}

async fn purge_backups(
    bucket: &Bucket,
    reader: &BackupReader,
    generation: Option<u64>,
    dry_run: bool,
) -> Result<(), Box<dyn Error>> {
    let (checked, mut lists) = (reader.catalog().await?, Vec::new());
    for list in checked.topic_lists().into_iter().filter(|_| generation.is_none()) {
        match reader.topics(list).await {
            Ok(_) => {}
            Err(error) if error.is_damage() => lists.push(list.clone()),
            Err(error) => return Err(error.into()),
        }
    }
    let key = catalog_key(reader.cluster_id());
    for _ in 0..CATALOG_ATTEMPTS {
        let (mut catalog, condition) = reader.catalog_for_update().await?;
        let removed = match generation {
            Some(number) => remove_generation(&mut catalog, number)?,
            None => catalog.remove_lists(&lists),
        };
        let removed = removed.join(", ");
        catalog.revision = catalog.revision.saturating_add(1);
        if removed.is_empty() {
            println!("The catalog has no backup with an unreadable topic list.");
        } else if dry_run {
            println!("Would remove {removed}.");
        } else {
            match bucket.put(&key, catalog.encode().into(), condition).await {
                Ok(_) => println!("Removed {removed}."),
                Err(StoreError::Conflict(_)) => continue,
                Err(error) => return Err(error.into()),
            }
        }
        return Ok(());
    }
    Err("the catalog changed during each attempt: run the command again".into())
}

fn remove_generation(catalog: &mut Catalog, number: u64) -> Result<Vec<String>, Box<dyn Error>> {
    let removed = catalog.remove_generation(number).ok_or_else(|| {
        format!("generation {number} is the latest backup: wait until a later one is complete")
    })?;
    if removed.is_empty() { Err(ReadError::NoGeneration(number).into()) } else { Ok(removed) }
}
