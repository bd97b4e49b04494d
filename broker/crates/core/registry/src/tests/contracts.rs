use super::*;

#[test]
fn rejects_tag_instructions_that_would_have_effect() {
    let mut registry = Registry::default();
    let propagate = |schema: &str| json!({ "schema": schema, "propagateSchemaTags": true });
    let tagged = record("a").replace(r#""int""#, r#""int","confluent:tags":["PII"]"#);
    assert_eq!(registry.post("a", propagate(&record("a"))), Ok((1, 1)));
    for _ in 0..2 {
        assert_eq!(registry.post("a", propagate(&tagged)), Ok((2, 2)));
    }
    for untagged in [record("a"), record("aB")] {
        assert_eq!(registry.post("a", propagate(&untagged)), Err(Code::InvalidSchema));
    }
    for field in ["schemaTagsToAdd", "schemaTagsToRemove"] {
        assert_eq!(registry.post("a", json!({ "schema": tagged, field: [] })), Ok((2, 2)));
        let body = json!({ "schema": tagged, field: [{ "tags": ["PII"] }] });
        assert_eq!(registry.post("a", body), Err(Code::InvalidSchema));
    }
}

#[test]
fn rejects_rules_that_clients_cannot_read() {
    let mut registry = Registry::default();
    for field in ["kind", "mode", "tags", "params", "disabled"] {
        let rules = json!({ "domainRules": [{ "name": "r", field: "CONDITON" }] });
        let body = json!({ "schema": record("a"), "ruleSet": rules });
        assert_eq!(registry.post("a", body), Err(Code::InvalidRuleSet), "{field}");
        let update = json!({ "defaultRuleSet": rules });
        assert_eq!(registry.configure("a", &update), Err(Code::InvalidRuleSet), "{field}");
    }
}

#[test]
fn rejects_references_without_schema() {
    let mut registry = Registry::default();
    registry.register("a", &record("a")).unwrap();
    let reference = json!({ "name": "R", "subject": "a", "version": 1 });
    let body = json!({ "metadata": {}, "references": [reference] });
    assert_eq!(registry.post("a", body), Err(Code::InvalidSchema));
}

#[test]
fn validate_fields_protects_reserved_names() {
    let mut registry = Registry::default();
    registry.configure("a", &json!({ "validateFields": true, "compatibility": "NONE" })).unwrap();
    for (fields, names, expected) in [
        ("a", "b, c", Ok((1, 1))),
        ("ac", "b, c", Err(Code::Incompatible)),
        ("ad", "b", Err(Code::Incompatible)),
        ("ad", "c,b,e", Ok((2, 2))),
    ] {
        let metadata = json!({ "properties": { "confluent:reserved": names } });
        let body = json!({ "schema": record(fields), "metadata": metadata });
        assert_eq!(registry.post("a", body), expected, "{fields}");
    }
}

#[test]
fn legacy_avro_evolves_without_validate_new_schemas() {
    for (valid, legacy) in [(":0", ":null"), ("\"R\"", "\"orders-db.R\"")] {
        let mut registry = Registry::default();
        let [first, second] = ["A", "AB"].map(|fields| record(fields).replace(valid, legacy));
        assert_eq!(registry.register("a", &first), Err(Code::InvalidSchema));
        registry.configure("", &json!({ "validateNewSchemas": false })).unwrap();
        assert_eq!(registry.register("a", &first), Ok((1, 1)));
        assert_eq!(registry.register("a", &second), Ok((2, 2)));
    }
}

#[test]
fn ignores_order_of_avro_properties_but_not_of_fields() {
    let mut registry = Registry::default();
    for schema in [
        r#"{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}"#,
        r#"{"type":"bytes","scale":2,"precision":9,"logicalType":"decimal"}"#,
    ] {
        assert_eq!(registry.register("a", schema), Ok((1, 1)));
    }
    assert_eq!(registry.register("b", &record("ab")), Ok((2, 1)));
    assert_eq!(registry.register("b", &record("ba")), Ok((3, 2)));
}

#[test]
fn search_computes_the_checksum_of_each_version_once() {
    let mut registry = Registry::default();
    for fields in ["A", "B", "C"] {
        registry.register("a", &record(fields)).unwrap();
    }
    assert_eq!(registry.register("a", &record("A")), Ok((1, 1)));
    let checksums = registry.image.versions("a").filter_map(|it| it.content.checksum.get());
    assert_eq!(checksums.collect::<std::collections::BTreeSet<_>>().len(), 3);
}
