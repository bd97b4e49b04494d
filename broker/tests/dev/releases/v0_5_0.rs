//! A data directory of 0.5.0 (1e801af) with its default bucket, formatted at format level 0.
//!
//! Besides what every archive contains, it has:
//!
//! * the tenant `shop`
//! * topic `promoted`, which a link copied from producer 0 and sealed without a record
//! * a catalog of version 1: generation 1 is complete, and generation 2 is running

use std::fs;

use barnabas_backup_core::{Catalog, catalog_key};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;

use super::{KEEP_OFFSETS, assert_orders_and_offsets, unpack, values, write};
use crate::support::{eventually, requests};
use crate::{TIMEOUT, start};

const ARCHIVE: &[u8] = include_bytes!("../release-1e801af.tar.gz");
const CLUSTER_ID: &str = "VTeSVz3eSAe4k14JoycJlw";
const TOPIC_ID: &str = "ucrDlPu2T5GEIxp8Rb4w9A";

#[test]
fn reads_seal_and_abandons_running_backup() {
    let dir = tempfile::tempdir().expect("temp dir should be created");
    unpack(ARCHIVE, dir.path());
    let data = dir.path().join("data");
    let backups = [KEEP_OFFSETS, "barnabas.backup.enable=true", "barnabas.backup.interval.ms=1000"];
    let (mut broker, mut client) = start(&data, &[], &backups);
    assert_orders_and_offsets(&mut client, TOPIC_ID);
    assert_eq!(client.feature_level("barnabas.format.version"), Some(1));
    let catalog = || {
        let file = data.join("__cluster_metadata-0/bucket").join(catalog_key(CLUSTER_ID));
        Catalog::decode(&fs::read(file).expect("catalog should exist")).expect("valid catalog")
    };
    eventually(TIMEOUT, || catalog().find(Some(3)).is_some());
    assert!(catalog().uses_v2 && catalog().find(Some(2)).is_none());
    for (name, source) in [("old", "promoted@1"), ("new", "promoted@3")] {
        let restore_from = source.to_owned();
        client.create_all([CreatableTopic { restore_from, ..requests::topic(name, 0, -1, &[]) }]);
    }
    let copies = ["promoted", "old", "new"];
    for topic in copies {
        eventually(TIMEOUT, || write(&mut client, topic) == ErrorCode::NONE);
    }
    assert_eq!(broker.terminate(), Some(0));

    // The second start reads what this release wrote.
    let (_broker, mut client) = start(&data, &[], &[KEEP_OFFSETS]);
    assert_orders_and_offsets(&mut client, TOPIC_ID);
    for topic in copies {
        eventually(TIMEOUT, || client.offset(topic, -2) == 0);
        assert_eq!(values(&mut client, topic, 0), ["copied", "local"], "{topic}");
        assert_eq!(client.offset(topic, -1), 2, "the seal of {topic} takes no offset");
    }
}
