//! Stops a mirror whose offsets do not belong to its source. No I/O.
//!
//! MirrorMaker seeks to its stored offsets in whatever cluster it reaches, and would skip records
//! without an error. A stopped mirror is not measured, so it stays stopped until its spec changes.

use barnabas_crds::KafkaMirrorStatus;
use barnabas_crds::condition::STALLED;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::condition::Health;
use crate::connect::runtime::Runtime;
use crate::kafka::SourceLag;
use crate::key::ClusterKey;

const IS_TARGET: &str = "SourceIsTarget";
const CHANGED: &str = "SourceChanged";
const OUT_OF_RANGE: &str = "OffsetsOutOfRange";

/// The health of a mirror that must be stopped.
pub(super) fn check(
    (status, generation): (&KafkaMirrorStatus, Option<i64>),
    sample: Option<&SourceLag>,
    target_id: Option<&str>,
) -> Option<Health> {
    let held = hold(&status.conditions).filter(|it| it.observed_generation == generation);
    if let Some(held) = held {
        return Some(Health::stalled(&held.reason, &held.message));
    }
    let (sample, known) = (sample?, status.source_cluster_id.as_deref());
    let id = sample.cluster_id.as_deref();
    if id.is_some() && id == target_id {
        let message = "the source has the cluster ID of the target, so records were copied in a \
                       loop: check the topics for duplicates, and replace this with a KafkaMirror \
                       of another name and source";
        return Some(Health::stalled(IS_TARGET, message));
    }
    if let Some((id, known)) = id.zip(known).filter(|(id, known)| id != known) {
        let message = format!(
            "the source's cluster ID changed from {known} to {id}, so records would be skipped: \
             restore source.bootstrapServers, or copy from the start with a KafkaMirror of another \
             name"
        );
        return Some(Health::stalled(CHANGED, message));
    }
    let (topic, partition) = sample.overrun.as_ref()?;
    let message = format!(
        "{topic}-{partition} ends before the mirror's offset, so it was recreated or truncated, \
         and records would be skipped: set state: stopped, remove this topic's offsets with \
         barnabas connector reset-offsets --file, and set state: running"
    );
    Some(Health::stalled(OUT_OF_RANGE, message))
}

/// Rejects a source address that names the target, before any record is copied. [`check`] finds
/// other addresses of the target only once the mirror runs.
pub(super) fn check_address(servers: &str, runtime: &Runtime) -> Result<(), Health> {
    let ClusterKey { namespace, cluster } = &runtime.cluster;
    let is_local = runtime.connect.metadata.namespace.as_ref() == Some(namespace);
    let own = runtime.client.get("bootstrap.servers").map_or("", String::as_str);
    let services = ["bootstrap", "brokers"].map(|suffix| format!("{cluster}-{suffix}"));
    let is_target = |address: &&str| {
        let host = address.rsplit_once(':').map_or(*address, |(host, _)| host).to_lowercase();
        let host = host.split_once(".svc").map_or(&*host, |(short, _)| short);
        let is_service = |name: &String| {
            is_local && host == name
                || format!(".{host}").ends_with(&format!(".{name}.{namespace}"))
        };
        own.split(',').any(|it| it == *address) || services.iter().any(is_service)
    };
    let Some(address) = servers.split(',').map(str::trim).find(is_target) else { return Ok(()) };
    let message = format!(
        "{address} is the mirror's target, so records would be copied in a loop: correct \
         source.bootstrapServers"
    );
    Err(Health::stalled(IS_TARGET, message))
}

/// The condition with which [`check`] has stopped a mirror.
pub(super) fn hold(conditions: &[Condition]) -> Option<&Condition> {
    let reasons = [IS_TARGET, CHANGED, OUT_OF_RANGE];
    conditions.iter().find(|it| it.type_ == STALLED && reasons.contains(&it.reason.as_str()))
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;

    #[test]
    fn stops_on_wrong_source_until_spec_changes() {
        let known =
            KafkaMirrorStatus { source_cluster_id: Some("old".into()), ..Default::default() };
        let sample = |id: &str| SourceLag { cluster_id: Some(id.into()), ..SourceLag::default() };
        let overrun = SourceLag { overrun: Some(("t".into(), 0)), ..sample("old") };
        assert_eq!(check((&known, Some(1)), Some(&sample("old")), Some("target")), None);
        assert_eq!(check((&Default::default(), Some(1)), Some(&SourceLag::default()), None), None);
        for (sample, reason) in
            [(sample("target"), IS_TARGET), (sample("new"), CHANGED), (overrun, OUT_OF_RANGE)]
        {
            let health = check((&known, Some(1)), Some(&sample), Some("target")).unwrap();
            assert_eq!(health.stalled.as_deref(), Some(reason));
            let conditions = health.conditions(&[], Some(1), Timestamp::UNIX_EPOCH);
            let stalled = KafkaMirrorStatus { conditions, ..known.clone() };
            assert_eq!(check((&stalled, Some(1)), None, None), Some(health));
            assert_eq!(check((&stalled, Some(2)), None, None), None);
        }
    }
}
