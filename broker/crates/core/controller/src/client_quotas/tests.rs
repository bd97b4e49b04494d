use barnabas_wire::api::alter_client_quotas::EntryData;

use super::*;
use crate::tests::Cluster;
use crate::{Request, Response};

type Parts<'a> = &'a [(&'a str, Option<&'a str>)];
type Changes<'a> = &'a [(&'a str, Option<f64>)];

const ANN: Parts<'_> = &[("user", Some("ann"))];

fn entry(parts: Parts<'_>, ops: &[(&str, Option<f64>)]) -> EntryData {
    let part = |(entity_type, name): &(&str, Option<&str>)| EntityData {
        entity_type: (*entity_type).to_owned(),
        entity_name: name.map(str::to_owned),
    };
    let op = |(key, value): &(&str, Option<f64>)| OpData {
        key: (*key).to_owned(),
        value: value.unwrap_or(0.0),
        remove: value.is_none(),
    };
    EntryData { entity: parts.iter().map(part).collect(), ops: ops.iter().map(op).collect() }
}

fn alter(cluster: &mut Cluster, entries: Vec<EntryData>) -> Vec<(ErrorCode, String)> {
    let request = AlterClientQuotasRequest { entries, validate_only: false };
    let Response::AlterClientQuotas(response) = cluster.send(&Request::AlterClientQuotas(request))
    else {
        panic!("unexpected response");
    };
    let result = |it: ResponseEntryData| (it.error_code, it.error_message.unwrap_or_default());
    response.entries.into_iter().map(result).collect()
}

#[test]
fn quotas_are_set_changed_and_removed() {
    let mut cluster = Cluster::new(1);
    let mut change = |ops: &[_]| {
        let [(code, message)] = &alter(&mut cluster, vec![entry(ANN, ops)])[..] else {
            panic!("expected exactly one result");
        };
        assert_eq!(*code, ErrorCode::NONE, "{message}");
        let ann = QuotaEntity::from([("user".to_owned(), Some("ann".to_owned()))]);
        let quotas = cluster.controller.state().quotas.get(&ann).cloned().unwrap_or_default();
        (cluster.records.len(), quotas.into_iter().collect::<Vec<_>>())
    };
    let (bytes, time) = ("producer_byte_rate", "request_percentage");
    let set = [(bytes.to_owned(), 1e6), (time.to_owned(), 0.5)];
    assert_eq!(change(&[(bytes, Some(1e6)), (time, Some(0.5))]), (2, set.to_vec()));
    assert_eq!(change(&[(bytes, Some(1e6))]).0, 0, "nothing changes");
    assert_eq!(change(&[(bytes, None), (time, Some(0.5))]), (1, set[1..].to_vec()));
    assert_eq!(change(&[(bytes, None)]).0, 0, "already removed");
    assert_eq!(change(&[(time, None)]), (1, Vec::new()));
}

#[test]
fn rejects_invalid_quotas_with_the_cause() {
    let mut cluster = Cluster::new(1);
    let rate = ("producer_byte_rate", Some(5.0));
    let connections = ("connection_creation_rate", Some(5.0));
    let address: Parts<'_> = &[("ip", Some("10.0.0.1"))];
    let cases: &[(Parts<'_>, Changes<'_>, &str)] = &[
        (&[], &[rate], "the entity is empty"),
        (&[("group", Some("g"))], &[rate], "not \"group\""),
        (&[("user", Some(""))], &[rate], "null means the default"),
        (&[("user", Some("a")), ("user", Some("b"))], &[rate], "two parts of type user"),
        (&[("user", Some("a")), ("ip", None)], &[connections], "cannot be combined"),
        (&[("ip", Some("example.org"))], &[connections], "not a valid IP address"),
        (address, &[rate], "only: connection_creation_rate"),
        (ANN, &[connections], "only: producer_byte_rate"),
        (ANN, &[rate, rate], "duplicate quota key"),
        (ANN, &[rate, ("consumer_byte_rate", Some(0.0))], "greater than 0"),
        (ANN, &[("controller_mutation_rate", Some(f64::NAN))], "greater than 0"),
        (ANN, &[("consumer_byte_rate", Some(1.5))], "an integer"),
        (address, &[("connection_creation_rate", Some(3e9))], "at most 2147483647"),
    ];
    for (parts, ops, cause) in cases {
        let [(code, message)] = &alter(&mut cluster, vec![entry(parts, ops)])[..] else {
            panic!("expected exactly one result");
        };
        assert_eq!(*code, ErrorCode::INVALID_REQUEST, "{cause}");
        assert!(message.contains(cause), "{message}");
        assert_eq!(cluster.records, [], "{cause}");
    }
}

#[test]
fn rejects_only_the_duplicate_entity() {
    let mut cluster = Cluster::new(1);
    let quota = |parts, value| entry(parts, &[("consumer_byte_rate", Some(value))]);
    let entries = vec![quota(ANN, 1.0), quota(&[("client-id", None)], 2.0), quota(ANN, 3.0)];
    let codes: Vec<_> = alter(&mut cluster, entries).into_iter().map(|(code, _)| code).collect();
    let twice = ErrorCode::INVALID_REQUEST;
    assert_eq!(codes, [twice, ErrorCode::NONE, twice]);
    assert_eq!(cluster.records.len(), 1);
}
