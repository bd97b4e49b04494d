//! Frames with external records, and encoding and decoding errors.

#![allow(clippy::unwrap_used, reason = "test helpers")]

mod support;

use barnabas_wire::api::{
    FetchRequest, FetchResponse, MetadataRequest, OffsetCommitRequest, ProduceRequest, fetch,
    metadata, offset_commit,
};
use barnabas_wire::{
    ApiKey, DecodeError, Decoder, EncodeError, Encoder, ErrorCode, FramePart, Message, Records,
    RequestHeader, Value, encode_counted_response, encode_response,
};
use bytes::Bytes;
use support::{decode, encode};

fn fetch_response(records: [Records; 3]) -> FetchResponse {
    let partitions = records
        .into_iter()
        .zip(0..)
        .map(|(records, partition_index)| fetch::PartitionData {
            partition_index,
            records: Some(records),
            ..Default::default()
        })
        .collect();
    let topic = fetch::FetchableTopicResponse { partitions, ..Default::default() };
    FetchResponse { responses: vec![topic], ..Default::default() }
}

#[test]
fn external_records_fill_gaps_in_the_frame() {
    let data = Bytes::from_static(&[7; 500]);
    let lengths = [300, 0, 500];
    for version in FetchResponse::VERSIONS.iter() {
        let inline = fetch_response(lengths.map(|len| Records::Inline(data.slice(..len))));
        let external = fetch_response(lengths.map(|len| Records::External { len }));
        let whole = encode_response(ApiKey::Fetch, version, 9, &inline).unwrap();
        let frame = encode_response(ApiKey::Fetch, version, 9, &external).unwrap();
        assert_eq!(frame.len(), whole.len());
        assert_eq!(frame.gaps.len(), 3);

        let mut sent = Vec::new();
        for part in frame.parts() {
            match part {
                FramePart::Bytes(bytes) => sent.extend_from_slice(&bytes),
                FramePart::External(length) => sent.extend_from_slice(&data[..length]),
            }
        }
        assert_eq!(sent, whole.bytes);
        let size = i32::from_be_bytes(*sent.first_chunk().unwrap());
        assert_eq!(size as usize, sent.len() - 4);
    }
}

#[test]
fn counts_nested_error_codes() {
    let mut response = fetch_response([1, 2, 3].map(|len| Records::External { len }));
    for partition in &mut response.responses[0].partitions[1..] {
        partition.error_code = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    }
    // Version 6 has no top-level error code.
    for (version, successes) in [(6, 1), (16, 2)] {
        let (frame, errors) =
            encode_counted_response(ApiKey::Fetch, version, 9, &response, 0).unwrap();
        assert_eq!(frame, encode_response(ApiKey::Fetch, version, 9, &response).unwrap());
        assert_eq!(errors.successes(), successes);
        assert_eq!(errors.failures(), [(ErrorCode::NOT_LEADER_OR_FOLLOWER, 2)]);
    }
}

#[test]
fn invalid_utf8_is_replaced_in_text_and_rejected_in_names() {
    // "Köln" in Latin-1.
    let latin = |version| {
        let header = RequestHeader {
            api_key: ApiKey::Fetch,
            api_version: version,
            correlation_id: 1,
            client_id: Some("K*ln".into()),
        };
        let mut encoder = Encoder::new();
        header.encode(&mut encoder).unwrap();
        with_invalid_utf8(&encoder.into_bytes())
    };
    for version in [4, 18] {
        let header = RequestHeader::decode(&mut Decoder::new(latin(version))).unwrap();
        assert_eq!(header.client_id.as_deref(), Some("K\u{fffd}ln"));
    }
    let rack = FetchRequest { rack_id: "K*ln".into(), ..FetchRequest::default() };
    let rack: FetchRequest = decode(with_invalid_utf8(&encode(&rack, 13)), 13).unwrap();
    assert_eq!(rack.rack_id, "K\u{fffd}ln");
    let partition = offset_commit::OffsetCommitRequestPartition {
        committed_metadata: Some("K*ln".into()),
        ..Default::default()
    };
    let topic = offset_commit::OffsetCommitRequestTopic {
        partitions: vec![partition],
        ..Default::default()
    };
    let commit = OffsetCommitRequest { topics: vec![topic], ..Default::default() };
    let commit: OffsetCommitRequest = decode(with_invalid_utf8(&encode(&commit, 8)), 8).unwrap();
    let note = commit.topics[0].partitions[0].committed_metadata.as_deref();
    assert_eq!(note, Some("K\u{fffd}ln"));
    let topic = fetch::FetchTopic { topic: "K*ln".into(), ..Default::default() };
    let topic = FetchRequest { topics: vec![topic], ..FetchRequest::default() };
    let rejected = decode::<FetchRequest>(with_invalid_utf8(&encode(&topic, 12)), 12);
    assert_eq!(rejected, Err(DecodeError::Utf8));
}

#[test]
fn replaced_text_fits_string_limit() {
    let long = FetchRequest { rack_id: "*".repeat(32_767), ..FetchRequest::default() };
    let long: FetchRequest = decode(with_invalid_utf8(&encode(&long, 13)), 13).unwrap();
    assert_eq!(long.rack_id.len(), 32_766, "should truncate at a character boundary");
    encode(&long, 13);
}

/// Replaces every `*` with a Latin-1 letter that is invalid in UTF-8.
fn with_invalid_utf8(bytes: &[u8]) -> Bytes {
    bytes.iter().map(|byte| if *byte == b'*' { 0xf6 } else { *byte }).collect()
}

#[test]
fn decoded_records_are_slices_of_the_frame() {
    let response = fetch_response([3, 4, 5].map(|n| Records::Inline(Bytes::from(vec![1; n]))));
    let bytes = encode(&response, 16);
    let frame = bytes.as_ptr() as usize..bytes.as_ptr() as usize + bytes.len();
    let response: FetchResponse = decode(bytes.clone(), 16).unwrap();
    let partition = &response.responses[0].partitions[2];
    let records = partition.records.as_ref().and_then(Records::bytes).unwrap();
    assert!(frame.contains(&(records.as_ptr() as usize)));
}

#[test]
fn rejects_field_missing_from_version() {
    let topic = metadata::MetadataRequestTopic { name: Some("t".into()), ..Default::default() };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        allow_auto_topic_creation: false,
        ..Default::default()
    };
    let error = request.encode(&mut Encoder::new(), 3);
    let field = "allow_auto_topic_creation";
    let expected = EncodeError::Unsupported { message: "MetadataRequest", field, version: 3 };
    assert_eq!(error, Err(expected));
    assert_eq!(request.encode(&mut Encoder::new(), 4), Ok(()));
}

#[test]
fn rejects_null_in_non_nullable_version() {
    let topic = metadata::MetadataRequestTopic { name: None, ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
    let expected = EncodeError::Null { message: "MetadataRequestTopic", field: "name", version: 9 };
    assert_eq!(request.encode(&mut Encoder::new(), 9), Err(expected));
    assert_eq!(request.encode(&mut Encoder::new(), 12), Ok(()));
    // A version 9 request with one topic whose name is null (compact length 0).
    let bytes = Bytes::from_static(&[2, 0, 0, 0, 0, 0, 0]);
    assert_eq!(decode::<MetadataRequest>(bytes, 9), Err(DecodeError::Null));
}

#[test]
fn rejects_unsupported_versions() {
    let version = ProduceRequest::VERSIONS.max + 1;
    let name = "ProduceRequest";
    let expected = DecodeError::Version { message: name, version };
    assert_eq!(decode::<ProduceRequest>(Bytes::new(), version), Err(expected));
    let expected = EncodeError::Version { message: name, version };
    let error = ProduceRequest::default().encode(&mut Encoder::new(), version);
    assert_eq!(error, Err(expected));
}

#[test]
fn unknown_tags_are_dropped_up_to_a_limit() {
    let request = ProduceRequest::default();
    let plain = encode(&request, 9);
    let with_tags = |tags: u8| {
        let mut bytes = plain[..plain.len() - 1].to_vec();
        bytes.push(tags);
        for tag in 0..tags {
            bytes.extend([tag, 2, 0xaa, 0xbb]);
        }
        decode::<ProduceRequest>(bytes.into(), 9)
    };
    assert_eq!(with_tags(64).as_ref(), Ok(&request));
    assert_eq!(with_tags(65), Err(DecodeError::TooManyTags));
    let mut repeated = plain[..plain.len() - 1].to_vec();
    repeated.extend([2, 5, 0, 5, 0]);
    let error = decode::<ProduceRequest>(repeated.into(), 9);
    assert_eq!(error, Err(DecodeError::TagOrder { tag: 5 }));
}

#[test]
fn rejects_tagged_field_with_wrong_size() {
    // Fetch 12, tag 0 (the cluster id): 4 bytes, of which the string takes 3.
    let plain = encode(&fetch::FetchRequest::default(), 12);
    let mut bytes = plain[..plain.len() - 1].to_vec();
    bytes.extend([1, 0, 4, 3, b'i', b'd', 0]);
    let error = decode::<fetch::FetchRequest>(bytes.into(), 12);
    assert_eq!(error, Err(DecodeError::TagSize { tag: 0, left: 1 }));
}

#[test]
fn round_trips_large_tagged_fields() {
    let node = |host: usize| fetch::NodeEndpoint { host: "h".repeat(host), ..Default::default() };
    for host in [100, 114, 115, 116, 117, 118, 120, 127, 128, 129, 20_000] {
        let response =
            FetchResponse { node_endpoints: vec![node(host), node(1)], ..Default::default() };
        assert_eq!(decode::<FetchResponse>(encode(&response, 16), 16), Ok(response));
    }
}

#[test]
fn rejects_oversized_strings() {
    let plain = ProduceRequest::version(3);
    for version in [plain, ProduceRequest::version(9)] {
        let longest = "x".repeat(i16::MAX as usize);
        assert_eq!(longest.write(&mut Encoder::new(), version), Ok(()));
        let longer = "x".repeat(i16::MAX as usize + 1);
        let error = longer.write(&mut Encoder::new(), version);
        assert_eq!(error, Err(EncodeError::Length(32_768)));
    }
}
