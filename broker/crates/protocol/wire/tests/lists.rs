//! Long lists with the shortest names.

#![allow(clippy::unwrap_used, reason = "test helpers")]

mod support;

use std::fmt::Debug;

use barnabas_wire::api::describe_configs::{DescribeConfigsResponse, DescribeConfigsResult};
use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::{self, FetchRequest, ListGroupsResponse, fetch};
use barnabas_wire::consumer_protocol::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use barnabas_wire::{
    ApiKey, Arbitrary, DecodeError, Decoder, EncodedList, ErrorCode, Extent, FramePart, Message,
    Request, Source, encode_counted_response,
};
use support::{decode, encode};

/// The most entries that the manual allows in a list.
const STATED: usize = 100_000;

/// Each entry adds the same memory and bytes, so two short lists give the size of a long one.
fn fits_at_stated_count<M: Message + Arbitrary + Debug>() {
    for version in M::VERSIONS.iter() {
        let measure = |list, length| {
            let mut source = Source::with_long_list(list, length);
            let bytes = encode(&M::arbitrary(&mut source, M::version(version)), version);
            let (_, extent) = Decoder::new(bytes.clone()).outline::<M>(version, 100).unwrap();
            (list < source.lists()).then_some((bytes.len(), extent.memory))
        };
        for (list, (one, two)) in (0..).map_while(|n| measure(n, 1).zip(measure(n, 2))).enumerate()
        {
            let bytes = one.0 + (two.0 - one.0) * (STATED - 1);
            let memory = one.1 + (two.1 - one.1) * (STATED - 1);
            let budget = Decoder::default_budget(bytes);
            assert!(memory <= budget, "{} {version}, list {list}: {memory} of {budget}", M::NAME);
        }
    }
}

#[test]
fn every_list_fits_the_default_budget() {
    macro_rules! visit {
        ($($request:ident)*) => {$(
            fits_at_stated_count::<api::$request>();
            fits_at_stated_count::<<api::$request as Request>::Response>();
        )*};
    }
    barnabas_wire::for_each_request!(visit);
    fits_at_stated_count::<ConsumerProtocolSubscription>();
    fits_at_stated_count::<ConsumerProtocolAssignment>();
}

#[test]
fn decodes_the_stated_number_of_groups() {
    let group = ListedGroup { group_id: "g".into(), ..ListedGroup::default() };
    let response = ListGroupsResponse { groups: vec![group; STATED], ..Default::default() };
    assert!(decode::<ListGroupsResponse>(encode(&response, 5), 5) == Ok(response));
}

#[test]
fn default_budget_limits_lists_of_empty_entries() {
    let count = 1_000_000_u32;
    let mut bytes = [&[0; 2], &count.to_be_bytes()[..]].concat();
    bytes.resize(bytes.len() + 4 * count as usize, 0);
    let frame = bytes.len();
    let decoded = decode::<ListGroupsResponse>(bytes.into(), 0);
    assert_eq!(decoded.map(drop), Err(DecodeError::OverBudget { frame }));
}

#[test]
fn outline_measures_lists_without_keeping_them() {
    let partitions = vec![fetch::FetchPartition::default(); 5];
    let topic = fetch::FetchTopic { topic: "abc".into(), partitions, ..Default::default() };
    let scalars = FetchRequest { rack_id: "r".into(), min_bytes: 7, ..Default::default() };
    let request = FetchRequest { topics: vec![topic; 2], ..scalars.clone() };
    let decoder = Decoder::new(encode(&request, 12));
    let memory =
        1 + 2 * (size_of::<fetch::FetchTopic>() + 3) + 10 * size_of::<fetch::FetchPartition>();
    let extent = Extent { entries: 12, longest: 5, memory };
    assert_eq!(decoder.outline(12, 12), Ok((scalars, extent)));
    assert_eq!(decoder.outline::<FetchRequest>(12, 11), Err(DecodeError::TooManyEntries(11)));

    let within = |budget| FetchRequest::decode(&mut decoder.clone().with_budget(budget), 12);
    assert_eq!(within(memory), Ok(request));
    assert!(matches!(within(memory - 1), Err(DecodeError::OverBudget { .. })));
}

#[test]
fn only_responses_that_can_explain_an_error_are_rejections() {
    let code = ErrorCode::INVALID_REQUEST;
    let rejection = api::DescribeUserScramCredentialsResponse::rejection(code, "why").unwrap();
    assert_eq!((rejection.error_code, rejection.error_message.as_deref()), (code, Some("why")));
    assert_eq!(api::MetadataResponse::rejection(code, "why"), None);
    assert_eq!(DescribeConfigsResponse::rejection(code, "why"), None);
}

#[derive(Debug, Message)]
#[message(versions = "1-4", flexible = "4+")]
struct EncodedResponse {
    throttle_time_ms: i32,
    results: EncodedList<DescribeConfigsResult>,
}

#[test]
fn encoded_list_is_written_like_a_vector() {
    let result = |index: i16| DescribeConfigsResult {
        error_code: ErrorCode(index % 3),
        resource_name: format!("{index:10000}"),
        ..Default::default()
    };
    for (version, length, pieces) in [(1, 0, 0), (4, 3, 0), (1, 250, 2), (4, 250, 2)] {
        let results = (0..length).map(result).collect();
        let plain = DescribeConfigsResponse { throttle_time_ms: 9, results };
        let encoded = decode::<EncodedResponse>(encode(&plain, version), version).unwrap();
        assert_eq!(encoded.results.pieces().len(), pieces);

        let key = ApiKey::DescribeConfigs;
        let (expected, errors) = encode_counted_response(key, version, 1, &plain, 0).unwrap();
        let (frame, counted) = encode_counted_response(key, version, 1, &encoded, 0).unwrap();
        let mut pieces = encoded.results.pieces().iter().cloned();
        let parts = frame.parts().map(|part| match part {
            FramePart::Bytes(bytes) => bytes,
            FramePart::External(_) => pieces.next().unwrap(),
        });
        assert!(parts.collect::<Vec<_>>().concat() == expected.bytes);
        assert_eq!(counted, errors);
    }
}
