use std::cell::RefCell;

use super::*;

const MINUTES: i64 = 60_000;

type Cache = SessionCache<Shared>;

#[derive(Debug)]
struct Shared(RefCell<Session<u32, Changes>>);

impl SharedSession for Shared {
    type Key = u32;
    type Watch = Changes;

    fn new(session: Session<u32, Changes>) -> Self {
        Self(RefCell::new(session))
    }

    fn with<T>(&self, access: impl FnOnce(&mut Session<u32, Changes>) -> T) -> T {
        access(&mut self.0.borrow_mut())
    }
}

#[derive(Debug, Default)]
struct Changes(RefCell<Vec<SessionPosition>>);

impl SessionWatch for Changes {
    fn take_changed(&self) -> Vec<SessionPosition> {
        self.0.take()
    }
}

fn partition(fetch_offset: i64) -> FetchPartition {
    FetchPartition {
        fetch_offset,
        max_bytes: 1000,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        high_watermark: i64::MAX,
        cleaned_offset: -1,
    }
}

fn request(id: SessionId, epoch: i32, keys: &[u32]) -> SessionRequest<u32> {
    SessionRequest {
        id,
        epoch,
        owner: "user".into(),
        follower: false,
        uses_topic_ids: true,
        partitions: keys.iter().map(|key| (*key, partition(0))).collect(),
        forgotten: Vec::new(),
    }
}

fn quiet() -> ReadSummary {
    ReadSummary {
        high_watermark: 5,
        log_start_offset: 0,
        removal_bound: -1,
        has_records: false,
        has_error: false,
        redirects: false,
        is_idle: false,
    }
}

fn idle() -> ReadSummary {
    ReadSummary { is_idle: true, ..quiet() }
}

/// Opens a session over `keys` and returns its id (0 if rejected).
fn open(cache: &mut Cache, keys: &[u32], follower: bool, now_ms: i64) -> SessionId {
    let request = SessionRequest { follower, ..request(SessionId(0), 0, keys) };
    let plan = cache.plan(request, now_ms).unwrap();
    let results = vec![quiet(); keys.len()];
    cache.respond(&plan, &results, now_ms).unwrap().session_id
}

fn next(
    cache: &mut Cache,
    id: SessionId,
    epoch: i32,
    results: &[ReadSummary],
) -> (Vec<u32>, Vec<bool>) {
    let plan = cache.plan(request(id, epoch, &[]), 0).unwrap();
    let keys = plan.partitions.iter().map(|(key, _)| *key).collect();
    (keys, cache.respond(&plan, results, 0).unwrap().included)
}

#[test]
fn incremental_response_has_only_changes() {
    let mut cache = Cache::new(1000, 0);
    let id = open(&mut cache, &[1, 2, 3], false, 0);
    assert_ne!(id, SessionId(0));
    assert_eq!(next(&mut cache, id, 1, &[quiet(); 3]), (vec![1, 2, 3], vec![false; 3]));
    let moved = ReadSummary { high_watermark: 6, ..quiet() };
    let started = ReadSummary { log_start_offset: 1, ..quiet() };
    let redirected = ReadSummary { redirects: true, ..quiet() };
    let (_, included) = next(&mut cache, id, 2, &[moved, started, redirected]);
    assert_eq!(included, [true, true, true]);
    let (_, included) = next(&mut cache, id, 3, &[moved, started, quiet()]);
    assert_eq!(included, [false, false, false]);
}

#[test]
fn includes_partition_after_error_clears() {
    let mut cache = Cache::new(1000, 0);
    let id = open(&mut cache, &[1], false, 0);
    let error = ReadSummary { has_error: true, ..quiet() };
    assert_eq!(next(&mut cache, id, 1, &[error]).1, [true]);
    assert_eq!(next(&mut cache, id, 2, &[quiet()]).1, [true]);
    assert_eq!(next(&mut cache, id, 3, &[quiet()]).1, [false]);
}

#[test]
fn partition_with_records_is_read_last() {
    let mut cache = Cache::new(1000, 0);
    let id = open(&mut cache, &[1, 2, 3], false, 0);
    let records = ReadSummary { has_records: true, ..quiet() };
    assert_eq!(next(&mut cache, id, 1, &[records, quiet(), quiet()]).1, [true, false, false]);
    assert_eq!(next(&mut cache, id, 2, &[quiet(); 3]).0, [2, 3, 1]);
}

#[test]
fn adds_updates_and_removes_partitions() {
    let mut cache = Cache::new(1000, 0);
    let id = open(&mut cache, &[1, 2], false, 0);
    let update = SessionRequest {
        partitions: vec![(2, partition(9)), (3, partition(4))],
        forgotten: vec![1],
        ..request(id, 1, &[])
    };
    let plan = cache.plan(update, 0).unwrap();
    assert_eq!(plan.partitions, [(2, partition(9)), (3, partition(4))]);
    assert_eq!(cache.partitions(), 2);
}

#[test]
fn closes_empty_session() {
    let mut cache = Cache::new(1000, 0);
    let id = open(&mut cache, &[1], false, 0);
    let plan = cache.plan(SessionRequest { forgotten: vec![1], ..request(id, 1, &[]) }, 0).unwrap();
    assert_eq!(cache.respond(&plan, &[], 0).unwrap().session_id, SessionId(0));
    assert_eq!(cache.plan(request(id, 2, &[]), 0).unwrap_err(), SessionError::NotFound);
}

#[test]
fn rejects_invalid_sessions() {
    let mut cache = Cache::new(1000, 0);
    assert_eq!(cache.plan(request(SessionId(9), 1, &[]), 0).unwrap_err(), SessionError::NotFound);
    let id = open(&mut cache, &[1], false, 0);
    assert_eq!(cache.plan(request(id, 2, &[]), 0).unwrap_err(), SessionError::InvalidEpoch);
    let by_name = SessionRequest { uses_topic_ids: false, ..request(id, 1, &[]) };
    assert_eq!(cache.plan(by_name, 0).unwrap_err(), SessionError::TopicIds);
    assert!(cache.plan(request(id, 1, &[]), 0).is_ok());
    assert_eq!(cache.plan(request(id, 1, &[]), 0).unwrap_err(), SessionError::InvalidEpoch);
}

#[test]
fn final_epoch_closes_session() {
    let mut cache = Cache::new(1000, 0);
    let id = open(&mut cache, &[1], false, 0);
    let plan = cache.plan(request(id, -1, &[1]), 0).unwrap();
    assert_eq!(plan.partitions.len(), 1);
    assert_eq!(cache.respond(&plan, &[quiet()], 0).unwrap().session_id, SessionId(0));
    assert!(cache.is_empty());
}

#[test]
fn epochs_wrap_to_one() {
    assert_eq!(next_epoch(i32::MAX), 1);
    assert_eq!(next_epoch(1), 2);
}

#[test]
fn full_cache_evicts_only_stale_sessions() {
    let mut cache = Cache::new(1, 0);
    let first = open(&mut cache, &[1], false, 0);
    assert_eq!(open(&mut cache, &[1, 2], false, MINUTES), SessionId(0));
    let second = open(&mut cache, &[1], false, 2 * MINUTES + 1);
    assert_ne!(second, SessionId(0));
    assert_eq!(cache.plan(request(first, 1, &[]), 0).unwrap_err(), SessionError::NotFound);
}

#[test]
fn busy_old_session_is_evicted_by_equal_or_larger() {
    let mut cache = Cache::new(1, 0);
    let id = open(&mut cache, &[1, 2], false, 0);
    cache.plan(request(id, 1, &[]), 3 * MINUTES).unwrap();
    assert_eq!(open(&mut cache, &[1], false, 3 * MINUTES), SessionId(0));
    assert_ne!(open(&mut cache, &[3, 4], false, 3 * MINUTES), SessionId(0));
}

#[test]
fn follower_evicts_consumer_but_not_vice_versa() {
    let mut cache = Cache::new(1, 0);
    open(&mut cache, &[1, 2, 3], false, 0);
    let follower = open(&mut cache, &[1], true, 1);
    assert_ne!(follower, SessionId(0));
    cache.plan(request(follower, 1, &[]), 3 * MINUTES).unwrap();
    assert_eq!(open(&mut cache, &[1, 2, 3], false, 3 * MINUTES), SessionId(0));
    assert_ne!(open(&mut cache, &[1], true, 3 * MINUTES), SessionId(0));
}

/// Creates a session with idle partitions 1, 2 and 3 and next epoch 4. Returns its id and their
/// positions.
fn idle_session(cache: &mut Cache, follower: bool) -> (SessionId, Vec<SessionPosition>) {
    let id = open(cache, &[1, 2, 3], follower, 0);
    let mut positions = Vec::new();
    for (epoch, result) in [(1, quiet()), (2, quiet()), (3, idle())] {
        assert_eq!(cache.idle_partitions(), 0);
        let plan = cache.plan(request(id, epoch, &[]), 0).unwrap();
        cache.respond(&plan, &[result; 3], 0).unwrap();
        positions = plan.positions;
    }
    assert_eq!(cache.idle_partitions(), 3);
    (id, positions)
}

fn keys(plan: &FetchPlan<Shared>) -> Vec<u32> {
    plan.partitions.iter().map(|(key, _)| *key).collect()
}

fn report(plan: &FetchPlan<Shared>, position: SessionPosition) {
    plan.watch.as_ref().unwrap().0.borrow_mut().push(position);
}

#[test]
fn partition_is_not_idle_before_it_reports_to_the_session() {
    let mut cache = Cache::new(1000, 0);
    let plan = cache.plan(request(SessionId(0), 0, &[1]), 0).unwrap();
    let id = cache.respond(&plan, &[idle()], 0).unwrap().session_id;
    assert_eq!(keys(&cache.plan(request(id, 1, &[]), 0).unwrap()), [1]);
}

#[test]
fn rereads_idle_partition_when_changed_or_requested() {
    let mut cache = Cache::new(1000, 0);
    let (id, positions) = idle_session(&mut cache, false);
    let mut plan = cache.plan(request(id, 4, &[2]), 0).unwrap();
    assert_eq!((keys(&plan), plan.has_idle), (vec![2], true));
    report(&plan, positions[2]);
    report(&plan, positions[1]);
    plan.extend().unwrap();
    assert_eq!(keys(&plan), [2, 3]);
    report(&plan, positions[0]);
    let plan = cache.plan(request(id, 5, &[]), 0).unwrap();
    assert_eq!(
        (keys(&plan), plan.has_idle),
        (vec![1, 2, 3], false),
        "partition order is preserved"
    );
}

#[test]
fn superseded_request_does_not_consume_changes() {
    let mut cache = Cache::new(1000, 0);
    let (id, positions) = idle_session(&mut cache, false);
    let mut first = cache.plan(request(id, 4, &[2]), 0).unwrap();
    let mut second = cache.plan(request(id, 5, &[]), 0).unwrap();
    report(&first, positions[0]);
    assert_eq!(first.extend(), Err(SessionError::InvalidEpoch));
    assert_eq!(first.respond(&[idle()]), Err(SessionError::InvalidEpoch));
    second.extend().unwrap();
    assert_eq!(keys(&second), [2, 1]);
    assert_eq!(cache.idle_partitions(), 1);
}

#[test]
fn ignores_changes_to_forgotten_partition() {
    let mut cache = Cache::new(1000, 0);
    let (id, positions) = idle_session(&mut cache, false);
    let forget = SessionRequest { forgotten: vec![1], ..request(id, 4, &[]) };
    let mut plan = cache.plan(forget, 0).unwrap();
    report(&plan, positions[0]);
    plan.extend().unwrap();
    assert_eq!((keys(&plan), cache.idle_partitions()), (vec![], 2));
    let mut plan = cache.plan(request(id, 5, &[9]), 0).unwrap();
    assert_eq!(plan.positions, positions[..1], "the position is reused");
    report(&plan, positions[0]);
    plan.extend().unwrap();
    assert_eq!(keys(&plan), [9]);
}

#[test]
fn oversized_session_falls_back_to_full_fetch() {
    let mut cache = Cache::new(1000, 0);
    let (id, _) = idle_session(&mut cache, false);
    let many: Vec<u32> = (4..).take(SESSION_PARTITIONS_MAX).collect();
    let plan = cache.plan(request(id, 4, &many), 0).unwrap();
    assert_eq!((plan.session_id(), plan.partitions.len()), (SessionId(0), many.len() + 3));
}

#[test]
fn forgetting_idle_partition_replaces_follower_watch() {
    let mut cache = Cache::new(1000, 0);
    let (id, _) = idle_session(&mut cache, true);
    // Listing a partition in a request does not end its watch.
    let old_watch = cache.plan(request(id, 4, &[1]), 0).unwrap().watch.unwrap();
    let plan = cache.plan(SessionRequest { forgotten: vec![1], ..request(id, 5, &[]) }, 0).unwrap();
    assert_eq!(keys(&plan), [2, 3], "idle partitions must be reread to register the new watch");
    assert!(!Arc::ptr_eq(&old_watch, &plan.watch.unwrap()));
}

#[test]
fn late_change_report_does_not_prevent_watch_replacement() {
    let mut cache = Cache::new(1000, 0);
    let (id, positions) = idle_session(&mut cache, true);
    let old_plan = cache.plan(request(id, 4, &[1]), 0).unwrap();
    report(&old_plan, positions[0]);
    old_plan.respond(&[idle()]).unwrap();
    cache.plan(request(id, 5, &[]), 0).unwrap();
    let plan = cache.plan(SessionRequest { forgotten: vec![1], ..request(id, 6, &[]) }, 0).unwrap();
    assert!(!Arc::ptr_eq(&old_plan.watch.unwrap(), &plan.watch.unwrap()));
}

fn open_in(cache: &mut Cache, tenant: &str, now_ms: i64) -> SessionId {
    let owner = Account::member(tenant, tenant);
    let request = SessionRequest { owner, ..request(SessionId(0), 0, &[1]) };
    let plan = cache.plan(request, now_ms).unwrap();
    cache.respond(&plan, &[quiet()], now_ms).unwrap().session_id
}

fn resume_in(cache: &mut Cache, tenant: &str, id: SessionId, epoch: i32, now_ms: i64) -> bool {
    let owner = Account::member(tenant, tenant);
    cache.plan(SessionRequest { owner, ..request(id, epoch, &[]) }, now_ms).is_ok()
}

#[test]
fn tenant_uses_free_slots_until_another_claims_its_share() {
    let mut cache = Cache::new(4, 0);
    let opened = ["noisy", "quiet", "noisy"]
        .map(|tenant| (0..9).filter(|_| open_in(&mut cache, tenant, 0) != SessionId(0)).count());
    assert_eq!(opened, [4, 2, 0]);
}

#[test]
fn tenant_can_neither_evict_nor_close_a_session_within_anothers_share() {
    let mut cache = Cache::new(2, 0);
    let id = open_in(&mut cache, "quiet", 0);
    assert!(resume_in(&mut cache, "quiet", id, 1, 3 * MINUTES));
    assert_ne!(open_in(&mut cache, "noisy", 3 * MINUTES), SessionId(0));
    assert_eq!(open_in(&mut cache, "noisy", 3 * MINUTES), SessionId(0));
    assert!(!resume_in(&mut cache, "noisy", id, 2, 3 * MINUTES));
    assert!(resume_in(&mut cache, "noisy", id, -1, 3 * MINUTES));
    assert!(resume_in(&mut cache, "quiet", id, 2, 3 * MINUTES));
}

#[test]
fn handle_serves_only_its_session_until_removed() {
    let mut cache = Cache::new(1000, 0);
    let (id, _) = idle_session(&mut cache, false);
    let handle = cache.plan(request(id, 4, &[]), 0).unwrap().session();
    let resume = |id| FetchPlan::resume(&handle.upgrade().unwrap(), &request(id, 5, &[]), 0);
    assert_eq!(resume(SessionId(id.0 + 1)).unwrap_err(), SessionError::NotFound);
    cache.acls_changed();
    let plan = resume(id).unwrap();
    assert_eq!(keys(&plan), [1, 2, 3]);
    cache.remove(id);
    assert_eq!(plan.respond(&[quiet(); 3]), Err(SessionError::NotFound));
}
