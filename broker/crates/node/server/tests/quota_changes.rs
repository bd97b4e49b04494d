//! The cost of a quota change does not depend on the number of quotas.
//!
//! A single test, because the allocation counter is process-wide.

use std::alloc::System;
use std::net::Ipv4Addr;
use std::sync::Arc;

use barnabas_metadata::image::{Delta, Provenance};
use barnabas_metadata::record::{ClientQuotaRecord, EntityData};
use barnabas_metadata::{Image, LiveConfig, quota};
use barnabas_runtime::SystemClock;
use barnabas_server::access::{ClientQuotas, Principal, QuotaHandles, Quotas, Requester};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const USERS: u32 = 2_000;

#[test]
fn applies_only_the_changed_quotas() {
    let changed = |image: &Image, rates: &[(u32, Option<u32>)]| {
        let mut delta = Delta::new(image);
        for (user, rate) in rates {
            let entity_name = Some(user.to_string());
            let record = ClientQuotaRecord {
                entity: vec![EntityData { entity_type: quota::USER.into(), entity_name }],
                key: quota::CONSUMER_BYTE_RATE.into(),
                value: rate.unwrap_or(0).into(),
                remove: rate.is_none(),
            };
            delta.replay(&record.into()).unwrap();
        }
        delta.finish(Provenance::default()).0
    };
    let quotas = ClientQuotas::new(Arc::new(SystemClock::default()), &LiveConfig::default());
    // The quota of a window of ten seconds.
    let fetch_bytes_max = |user: u32| {
        let principal = &Principal::user(&user.to_string());
        let requester =
            Requester { principal, address: Ipv4Addr::LOCALHOST.into(), client_id: None };
        quotas.fetch_bytes_max(requester, &QuotaHandles::default())
    };
    let all = Vec::from_iter((0..USERS).map(|user| (user, Some(100))));
    let first = changed(&Image::default(), &all);
    quotas.apply(&first);
    let second = changed(&first, &[(7, Some(200)), (8, None), (USERS, Some(300))]);

    let region = Region::new(ALLOCATOR);
    quotas.apply(&second);
    let allocations = region.change().allocations;
    assert!(allocations < 100, "{allocations} allocations");
    assert_eq!([6, 7, 8, USERS].map(fetch_bytes_max), [1_000, 2_000, usize::MAX, 3_000]);

    // An image from a snapshot shares nothing with its predecessor.
    quotas.apply(&changed(&Image::default(), &[(8, Some(400))]));
    assert_eq!([6, 7, 8].map(fetch_bytes_max), [usize::MAX, usize::MAX, 4_000]);
}
