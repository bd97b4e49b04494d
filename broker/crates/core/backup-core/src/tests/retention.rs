use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::image::Provenance;
use barnabas_metadata::record::{ConfigRecord, MetadataRecord};

use super::{segment, summary, topic};
use crate::status::LastVerified;
use crate::{Catalog, Generation, ReadBack, Retention};

const WEEKLY: &str = "barnabas.backup.weekly.generations";

#[test]
fn keeps_what_any_broker_would_keep_and_follows_dynamic_configs() {
    let file = |name: &str| Retention::of_file(&[(name.to_owned(), "52".to_owned())].into());
    let files = BTreeMap::from([(1, file(WEEKLY)), (2, file("barnabas.backup.generations"))]);
    let resolve = |dynamic: &[(&str, &str)]| {
        let record = |&(broker, value): &(&str, &str)| {
            MetadataRecord::from(ConfigRecord {
                resource_type: 4,
                resource_name: broker.to_owned(),
                name: WEEKLY.to_owned(),
                value: Some(value.to_owned()),
            })
        };
        let records: Vec<_> = dynamic.iter().map(record).collect();
        let image = Image::from_records(&records, Provenance::default()).unwrap();
        Retention::of_cluster(&files, &image)
    };
    let both = Retention { generations: 52, daily: 0, weekly: 52, deleted_topic_ms: 604_800_000 };
    assert_eq!(resolve(&[]), both);
    assert_eq!(resolve(&[("", "4")]), Retention { weekly: 4, ..both });
    assert_eq!(resolve(&[("", "4"), ("1", "1"), ("2", "9")]), Retention { weekly: 9, ..both });
}

#[test]
fn keeps_intact_generation_beside_damaged_one_and_names_expiry() {
    let retention = Retention { generations: 2, weekly: 1, ..Retention::default() };
    let mut catalog = Catalog::default();
    for number in 1..=9 {
        catalog.complete(summary(number, 0), vec![]);
        if number <= 3 {
            catalog.read_back.record_generation(number, Some("a.pack".to_owned()));
        }
        assert!(catalog.expire(retention, &[].into(), 0).is_empty());
    }
    assert!(catalog.generations.iter().map(|it| it.generation).eq([1, 4, 8, 9]));
    assert_eq!(catalog.remove_generation(1).unwrap(), ["generation 1"]);
    let expired = catalog.expire(Retention { weekly: 0, ..retention }, &[].into(), 86_400_000);
    assert_eq!(expired, ["generation 4 (age 1d)"]);
}

#[test]
fn object_that_sweeper_misses_stops_verification_only_of_generation_that_needs_it() {
    let content = |offsets| Generation { topics: vec![topic(vec![segment(offsets)])] };
    let verified = |generation| LastVerified { generation, verified_ms: 0 };
    let (mut state, key) = (ReadBack::default(), segment(0..1).log_key());
    state.record_lost(&segment(0..1).index_key());
    assert_eq!(state.conclude(&content(0..1), verified(1)), Some(key.clone()));
    assert_eq!(state.last_verified, None);
    state.sample(&content(1..2), 0);
    assert_eq!(state.conclude(&content(1..2), verified(2)), None);
    assert_eq!(state.last_verified, Some(verified(2)));
    assert_eq!(state.generations, BTreeMap::from([(1, key)]));
}
