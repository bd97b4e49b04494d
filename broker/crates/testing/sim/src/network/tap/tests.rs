use barnabas_wire::api::vote::{
    RequestPartitionData as VotePartition, RequestTopicData, ResponsePartitionData as VoteResult,
    ResponseTopicData,
};
use barnabas_wire::{Frame, SecretBytes, encode_request, encode_response};

use super::*;

const VERSION: i16 = 2;
const CANDIDATE: VoterKey = (1, Uuid([1; 16]));
const VOTER: VoterKey = (2, Uuid([2; 16]));

fn request(pre_vote: bool) -> VoteRequest {
    let partition = VotePartition {
        replica_epoch: 7,
        replica_id: CANDIDATE.0,
        replica_directory_id: CANDIDATE.1,
        voter_directory_id: VOTER.1,
        pre_vote,
        ..VotePartition::default()
    };
    let topic = RequestTopicData { partitions: vec![partition], ..RequestTopicData::default() };
    VoteRequest { voter_id: VOTER.0, topics: vec![topic], ..VoteRequest::default() }
}

fn response(vote_granted: bool) -> VoteResponse {
    let vote = VoteResult { leader_epoch: 7, vote_granted, ..VoteResult::default() };
    let topic = ResponseTopicData { partitions: vec![vote], ..ResponseTopicData::default() };
    VoteResponse { topics: vec![topic], ..VoteResponse::default() }
}

/// Feeds a request and its response to a tap one byte at a time.
fn capture(request: &VoteRequest, response: &VoteResponse) -> Vec<WireEvent> {
    let (mut tap, mut events) = (Tap::default(), Vec::new());
    let request_frame = encode_request(VERSION, 5, Some("test"), request).unwrap();
    let response_frame = encode_response(ApiKey::Vote, VERSION, 5, response).unwrap();
    for (side, Frame { bytes, .. }) in [(0, request_frame), (1, response_frame)] {
        for byte in &bytes {
            tap.sent(side, &[*byte], &mut events);
        }
    }
    events
}

#[test]
fn captures_vote_from_fragmented_frames() {
    let self_vote = WireEvent::Voted { voter: CANDIDATE, epoch: 7, candidate: CANDIDATE };
    let vote = WireEvent::Voted { voter: VOTER, epoch: 7, candidate: CANDIDATE };
    assert_eq!(capture(&request(false), &response(true)), [self_vote.clone(), vote]);
    assert_eq!(capture(&request(false), &response(false)), [self_vote]);
}

#[test]
fn ignores_pre_votes() {
    assert_eq!(capture(&request(true), &response(true)), []);
}

#[test]
fn captures_forwarded_voter_change() {
    let inside = |frame: Frame| SecretBytes(frame.bytes.slice(PREFIX..));
    let capture = |error_code| {
        let request = AddRaftVoterRequest { voter_id: 3, ..AddRaftVoterRequest::default() };
        let request_data = inside(encode_request(0, 9, Some("test"), &request).unwrap());
        let request = EnvelopeRequest { request_data, ..EnvelopeRequest::default() };
        let response = AddRaftVoterResponse { error_code, ..AddRaftVoterResponse::default() };
        let response = inside(encode_response(ApiKey::AddRaftVoter, 0, 9, &response).unwrap());
        let response =
            EnvelopeResponse { response_data: Some(response), error_code: ErrorCode::NONE };
        let (mut tap, mut events) = (Tap::default(), Vec::new());
        tap.sent(0, &encode_request(0, 5, Some("test"), &request).unwrap().bytes, &mut events);
        tap.sent(
            1,
            &encode_response(ApiKey::Envelope, 0, 5, &response).unwrap().bytes,
            &mut events,
        );
        events
    };
    let events = capture(ErrorCode::NONE);
    let WireEvent::VotersRequested(change) = events[0] else { panic!("{events:?}") };
    assert_eq!((change.voter, change.adds), (3, true));
    assert_eq!(events[1..], [WireEvent::VotersChanged(change)]);
    assert_eq!(capture(ErrorCode::DUPLICATE_VOTER).len(), 1);
}
