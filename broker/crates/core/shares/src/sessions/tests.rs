use super::*;

const GROUP: &str = "g";

fn partition(partition: i32) -> TopicPartition {
    TopicPartition { topic_id: Uuid([7; 16]), partition }
}

fn request<'a>(member_id: &'a str, epoch: i32, added: &[i32]) -> SessionRequest<'a, u8> {
    SessionRequest {
        group_id: GROUP,
        member_id,
        epoch,
        added: added.iter().copied().map(partition).collect(),
        forgotten: Vec::new(),
        acknowledges: false,
        connection: 1,
    }
}

#[test]
fn session_tracks_partitions() {
    let mut sessions = ShareSessions::new(10);
    assert_eq!(sessions.fetch(request("m", 0, &[0, 1])), Ok(vec![partition(0), partition(1)]));
    let mut next = sessions.fetch(request("m", 1, &[2])).unwrap();
    assert_eq!(next[0], partition(1), "the order should rotate");
    next.sort_unstable();
    assert_eq!(next, [0, 1, 2].map(partition));
    let removal = SessionRequest { forgotten: vec![partition(0)], ..request("m", 2, &[]) };
    assert_eq!(sessions.fetch(removal).unwrap().len(), 2);
    assert_eq!(sessions.fetch(request("m", 2, &[])), Err(SessionError::InvalidEpoch));
    assert_eq!(sessions.acknowledge(GROUP, "m", 3), Ok(()));
    assert_eq!(sessions.acknowledge(GROUP, "m", 0), Err(SessionError::InvalidEpoch));
    assert_eq!(sessions.fetch(request("m", -1, &[])), Ok(Vec::new()));
    assert!(sessions.end(GROUP, "m").is_some());
    assert_eq!(sessions.fetch(request("m", 4, &[])), Err(SessionError::NotFound));
    assert_eq!(sessions.acknowledge(GROUP, "m", -1), Err(SessionError::NotFound));
}

#[test]
fn forgets_partition_with_final_acknowledgements() {
    let mut sessions = ShareSessions::new(10);
    sessions.fetch(request("m", 0, &[0, 1])).unwrap();
    let last = SessionRequest {
        forgotten: vec![partition(0)],
        acknowledges: true,
        ..request("m", 1, &[0, 2])
    };
    let mut remaining = sessions.fetch(last).unwrap();
    remaining.sort_unstable();
    assert_eq!(remaining, [1, 2].map(partition));
}

#[test]
fn closed_session_includes_former_partitions() {
    let mut sessions = ShareSessions::new(10);
    sessions.fetch(request("m", 0, &[0, 1])).unwrap();
    let forgotten = vec![partition(0), partition(9)];
    sessions.fetch(SessionRequest { forgotten, ..request("m", 1, &[2]) }).unwrap();
    assert_eq!(sessions.fetch(request("m", 0, &[3])), Ok(vec![partition(3)]));
    assert_eq!(sessions.end(GROUP, "m").unwrap().partitions, [0, 1, 2, 3].map(partition));
}

#[test]
fn ends_only_sessions_of_closed_connection() {
    let mut sessions = ShareSessions::new(10);
    sessions.fetch(request("a", 0, &[0])).unwrap();
    sessions.fetch(SessionRequest { connection: 2, ..request("b", 0, &[0]) }).unwrap();
    assert_eq!(sessions.close_connection(&3), []);
    let ended = sessions.close_connection(&1);
    assert_eq!(ended.len(), 1);
    assert_eq!((ended[0].member_id.as_str(), sessions.has_members(GROUP)), ("a", true));
    assert_eq!(sessions.close_connection(&2).len(), 1);
    assert!(sessions.is_empty() && !sessions.has_members(GROUP));
}

#[test]
fn enforces_limits_but_allows_reopening() {
    let mut sessions = ShareSessions::new(1);
    sessions.fetch(request("a", 0, &[0])).unwrap();
    assert_eq!(sessions.fetch(request("b", 0, &[0])), Err(SessionError::Full));
    assert!(sessions.fetch(request("a", 0, &[1])).is_ok());
    let early = SessionRequest { acknowledges: true, ..request("a", 0, &[0]) };
    assert_eq!(sessions.fetch(early), Err(SessionError::Invalid));
    let many: Vec<i32> = (0..10_001).collect();
    assert_eq!(sessions.fetch(request("a", 0, &many)), Err(SessionError::Invalid));
}
