//! `barnabas-broker check-bucket`: tests the bucket settings without starting a node.

use barnabas_backup_core::status::FOREIGN_BACKUP_LABEL;
use barnabas_backup_store::{BackupReader, UtcTime};
use barnabas_cloud_stores::CloudStores;
use barnabas_objects::{Bucket, probe};
use barnabas_runtime::machine;
use barnabas_server::config::{BucketConfig, Settings, SettingsError, UnknownConfigPolicy};
use barnabas_tiering::layout::CLAIM_KEY;
use barnabas_tiering::{Claim, ClaimError, format};
use tokio::runtime::Builder;

use crate::check_restore;
use crate::cli::CheckBucketArguments;
use crate::error::StartError;

pub(crate) fn command(arguments: &CheckBucketArguments) -> Result<(), StartError> {
    let config = read(arguments)?;
    let runtime =
        Builder::new_current_thread().enable_all().build().map_err(StartError::Runtime)?;
    let source = runtime.block_on(check_restore::check(&config));
    let result = runtime.block_on(check(&config, arguments.cluster_id.as_deref()));
    // Do not wait for a hung file system.
    runtime.shutdown_background();
    let source = source?;
    let url = config.store.url.to_string();
    match result {
        Ok(Some(owner)) => println!("{url} works, and belongs to cluster {owner}."),
        Ok(None) => println!("{url} works, and belongs to no cluster yet."),
        Err(cause) => return Err(StartError::BucketCheck { url, cause: cause.to_string() }),
    }
    for line in source {
        println!("{line}");
    }
    Ok(())
}

/// Reads the bucket settings. The other settings of a node may be missing.
pub(crate) fn read(arguments: &CheckBucketArguments) -> Result<BucketConfig, SettingsError> {
    let mut settings = match &arguments.config {
        Some(path) => Settings::read(path, UnknownConfigPolicy::Reject)?,
        None => Settings::default(),
    };
    for text in &arguments.overrides {
        settings.apply_override(text)?;
    }
    BucketConfig::read(&settings)?.ok_or_else(|| SettingsError::Missing {
        name: "barnabas.bucket.url",
        place: "with --config or --override".to_owned(),
    })
}

/// Returns the cluster that owns the prefix. Writes nothing if that is not `cluster_id`.
async fn check(
    config: &BucketConfig,
    cluster_id: Option<&str>,
) -> Result<Option<String>, Box<dyn std::error::Error>> {
    let bucket = Bucket::open(&CloudStores, &config.store)?;
    let claim = bucket.find(CLAIM_KEY).await?.map(|it| format::decode::<Claim>(&it.bytes));
    let claim = claim.transpose().map_err(|error| format!("{CLAIM_KEY}: {error}"))?;
    let owner = claim.map(|it| it.cluster_id);
    if let Some((owner, id)) = owner.as_deref().zip(cluster_id)
        && owner != id
    {
        return Err(describe_foreign(&bucket, owner).await.into());
    }
    probe(&bucket, machine::random()).await?;
    Ok(owner)
}

/// Names the backups of the prefix's `owner`, because a recreated cluster finds its own there.
async fn describe_foreign(bucket: &Bucket, owner: &str) -> String {
    let claimed = ClaimError::OtherCluster(owner.to_owned());
    let catalog = match BackupReader::new(bucket, owner).catalog().await {
        Ok(catalog) => catalog,
        Err(error) => return format!("{claimed}. It may have backups to restore, but: {error}"),
    };
    match (catalog.latest(), catalog.newest()) {
        (Some(backup), _) => format!(
            "the bucket prefix belongs to cluster {owner}, {FOREIGN_BACKUP_LABEL} {} from {}; give \
             this cluster a prefix of its own, and to restore that backup, set \
             barnabas.restore.url to the old one",
            backup.generation,
            UtcTime(backup.started_ms)
        ),
        (None, Some(partial)) => format!(
            "{claimed}. The prefix has only partial backups, which a restore must name: the \
             latest is generation {}",
            partial.generation
        ),
        (None, None) => claimed.to_string(),
    }
}
