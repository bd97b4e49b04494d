//! `barnabas-broker purge-topic`: records the deletion of a topic that the metadata has lost.

use std::error::Error;

use barnabas_backup_store::BackupReader;
use barnabas_cloud_stores::CloudStores;
use barnabas_objects::{Bucket, Condition, StoreSettings};
use barnabas_tiering::layout::{data_prefix, deletion_key, manifests_prefix};
use tokio::runtime::Builder;

use crate::check_bucket;
use crate::cli::PurgeTopicArguments;
use crate::error::StartError;

pub(crate) fn command(arguments: &PurgeTopicArguments) -> Result<(), StartError> {
    let store = check_bucket::read(&arguments.bucket)?.store;
    let runtime =
        Builder::new_current_thread().enable_all().build().map_err(StartError::Runtime)?;
    let result = runtime.block_on(purge(&store, arguments));
    runtime.shutdown_background();
    let (url, id) = (store.url.to_string(), arguments.topic_id);
    result.map_err(|cause| StartError::BucketCheck { url, cause: cause.to_string() })?;
    println!("Recorded the deletion of topic {id}. Brokers delete its objects unless it exists.");
    Ok(())
}

async fn purge(
    store: &StoreSettings,
    arguments: &PurgeTopicArguments,
) -> Result<(), Box<dyn Error>> {
    let bucket = Bucket::open(&CloudStores, store)?;
    let reader = BackupReader::open(&bucket).await?;
    let (owner, id) = (reader.cluster_id(), arguments.topic_id);
    if arguments.bucket.cluster_id.as_ref().is_some_and(|expected| expected != owner) {
        return Err(format!("the prefix belongs to cluster {owner}: check the URL").into());
    }
    let mut is_known = reader.catalog().await?.deleted_topics.iter().any(|it| it.id == id);
    for directory in [format!("{}{id}", manifests_prefix(owner)), data_prefix(owner, id)] {
        is_known = is_known || !bucket.list(&directory).await?.is_empty();
    }
    if !is_known {
        return Err(format!("topic {id} has no objects: check the ID").into());
    }
    bucket.put(&deletion_key(owner, id), "".into(), Condition::None).await?;
    Ok(())
}
