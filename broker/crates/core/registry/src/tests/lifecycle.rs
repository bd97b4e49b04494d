use super::*;

fn wrapper(inner: &str) -> String {
    format!(r#"{{"type":"record","name":"W","fields":[{{"name":"r","type":{inner}}}]}}"#)
}

fn referrer(version: i32) -> Value {
    let references = json!([{ "name": "R", "subject": "a", "version": version }]);
    json!({ "schema": wrapper("\"R\""), "references": references })
}

#[test]
fn equal_schemas_share_id_within_context() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("a", &record("a")), Ok((1, 1)));
    assert_eq!(registry.register("a", &record("aB")), Ok((2, 2)));
    let records = registry.log.len();
    assert_eq!(registry.register("a", &record("a").replace(',', " , ")), Ok((1, 1)));
    assert_eq!(registry.log.len(), records);
    assert_eq!(registry.register("b", &record("aB")), Ok((2, 1)));
    assert_eq!(registry.register(":.c:a", &record("aB")), Ok((1, 1)));
    assert_eq!(registry.change(|it| delete_context(it, ".c")), Err(Code::ContextNotEmpty));
}

#[test]
fn writes_confluent_records() {
    let mut registry = Registry::default();
    registry.register("a\"", r#"{"type":"int"}"#).unwrap();
    let NewRecord { key, value, .. } = &registry.log[0];
    assert_eq!(key, r#"{"keytype":"SCHEMA","subject":"a\"","version":1,"magic":1}"#);
    let expected = r#"{"deleted":false,"id":1,"schema":"\"int\"","subject":"a\"","version":1}"#;
    assert_eq!(value.as_ref().unwrap(), expected);
}

#[test]
fn enforces_each_level() {
    // After the versions `a` and `AB`, in the order of `Level::ALL`.
    for (fields, accepted) in
        [("ab", "yy-yyy-"), ("B", "yyyy-y-"), ("ac", "y--yy--"), ("aC", "yyyyyyy")]
    {
        for (level, expected) in Level::ALL.into_iter().zip(accepted.chars()) {
            let mut registry = Registry::default();
            registry.configure("", &json!({ "compatibility": level.name() })).unwrap();
            registry.register("a", &record("a")).unwrap();
            registry.register("a", &record("AB")).unwrap();
            let expected = if expected == 'y' { Ok((3, 3)) } else { Err(Code::Incompatible) };
            assert_eq!(registry.register("a", &record(fields)), expected, "{fields} {level:?}");
        }
    }
}

#[test]
fn never_reuses_ids_of_deleted_schemas() {
    let mut registry = Registry::default();
    registry.register("a", &record("a")).unwrap();
    registry.configure("a", &json!({ "compatibility": "none" })).unwrap();
    assert_eq!(registry.delete("a", true), Err(Code::SubjectNotSoftDeleted));
    assert_eq!(registry.delete("a", false), Ok(vec![1]));
    assert_eq!(registry.delete("a", false), Err(Code::SubjectSoftDeleted));
    assert_eq!(registry.register("a", &record("a")), Ok((1, 2)));
    registry.delete("a", false).unwrap();
    assert_eq!(registry.delete("a", true), Ok(vec![2]));
    assert_eq!((registry.image.bytes(), registry.image.by_id(".", 1).len()), (0, 0));
    assert_eq!(registry.register("a", &record("b")), Ok((2, 1)));
}

#[test]
fn references_pin_and_protect_their_target() {
    let mut registry = Registry::default();
    assert_eq!(registry.post("w", referrer(1)), Err(Code::InvalidSchema));
    registry.register("a", &record("a")).unwrap();
    assert_eq!(registry.post("w", referrer(-1)), Ok((2, 1)));
    assert_eq!(registry.post("w", referrer(1)), Ok((2, 1)));
    assert_eq!(registry.register("w", &wrapper(&record("a"))), Ok((2, 1)));
    assert_eq!(registry.delete("a", false), Err(Code::ReferenceExists));
    registry.delete("w", false).unwrap();
    registry.delete("a", false).unwrap();
    assert_eq!(registry.post("x", referrer(1)), Err(Code::InvalidSchema));
    assert_eq!(registry.delete("a", true), Err(Code::ReferenceExists));
    registry.delete("w", true).unwrap();
    assert_eq!(
        registry.change(|it| delete_version(it, "a", Version::Latest, Deletion::Permanent)),
        Ok(1)
    );
}

#[test]
fn import_keeps_ids_and_rejects_conflicts() {
    let mut registry = Registry::default();
    let body =
        |fields, id, version| json!({"schema": record(fields), "id": id, "version": version});
    assert_eq!(registry.post("a", body("a", 70, 3)), Err(Code::NotPermitted));
    registry.change(|it| set_mode(it, "", Mode::Import, false)).unwrap();
    assert_eq!(registry.post("a", body("a", 70, 3)), Ok((70, 3)));
    assert_eq!(registry.post("a", body("a", 70, 3)), Ok((70, 3)));
    assert_eq!(registry.post("a", body("b", 9, 1)), Ok((9, 1)));
    assert_eq!(registry.post("b", body("c", 70, 1)), Err(Code::NotPermitted));
    assert_eq!(registry.post("a", body("c", 71, 3)), Err(Code::NotPermitted));
    assert_eq!(registry.register("c", &record("c")), Err(Code::NotPermitted));
    registry.change(|it| delete_mode(it, "", false)).unwrap();
    assert_eq!(registry.register("a", &record("aB")), Ok((71, 4)));
    let again = registry.change(|it| set_mode(it, "", Mode::Import, false));
    assert_eq!(again, Err(Code::NotPermitted));
    registry.change(|it| set_mode(it, "z", Mode::Import, false)).unwrap();
    registry.post("z", body("z", i32::MAX, 1)).unwrap();
    assert_eq!(registry.register("c", &record("c")), Err(Code::NotPermitted));
}

#[test]
fn rejects_changed_time_unit_only_in_new_versions() {
    let time = |unit: &str| {
        let kind = json!({"type": "long", "logicalType": format!("timestamp-{unit}")});
        json!({"type": "record", "name": "R", "fields": [{"name": "at", "type": kind}]}).to_string()
    };
    let mut registry = Registry::default();
    registry.change(|it| set_mode(it, "", Mode::Import, false)).unwrap();
    for (id, unit) in [(1, "millis"), (2, "micros")] {
        assert_eq!(registry.post("a", json!({"schema": time(unit), "id": id})), Ok((id, id)));
    }
    registry.change(|it| delete_mode(it, "", false)).unwrap();
    assert_eq!(registry.register("a", &time("millis")), Ok((1, 1)));
    assert_eq!(registry.post("b", referrer(2)), Ok((3, 1)));
    assert_eq!(registry.register("a", &time("nanos")), Err(Code::Incompatible));
}

#[test]
fn read_only_mode_still_returns_registered_schemas() {
    let mut registry = Registry::default();
    registry.register("a", &record("a")).unwrap();
    registry.change(|it| set_mode(it, "a", Mode::ReadWrite, false)).unwrap();
    registry.change(|it| set_mode(it, "", Mode::ReadOnlyOverride, false)).unwrap();
    assert_eq!(registry.register("a", &record("a")), Ok((1, 1)));
    assert_eq!(registry.register("a", &record("aB")), Err(Code::NotPermitted));
    assert_eq!(registry.delete("a", false), Err(Code::NotPermitted));
}

#[test]
fn metadata_is_inherited_and_groups_versions() {
    let mut registry = Registry::default();
    let body = |fields, major| {
        let metadata = json!({ "properties": { "major": major } });
        json!({ "schema": record(fields), "metadata": metadata })
    };
    registry.configure("a", &json!({ "compatibilityGroup": "major" })).unwrap();
    registry.post("a", body("a", "1")).unwrap();
    assert_eq!(registry.register("a", &record("a")), Ok((1, 1)));
    assert_eq!(registry.register("a", &record("b")), Err(Code::Incompatible));
    assert_eq!(registry.post("a", body("b", "2")), Ok((2, 2)));
    let rules = json!({ "ruleSet": { "domainRules": [{ "name": "r", "disabled": false }] } });
    assert_eq!(registry.post("a", rules.clone()), Ok((3, 3)));
    assert_eq!(registry.post("a", rules), Ok((3, 3)));
    assert_eq!(registry.image.by_id(".", 3)[0].content.property("major"), Some("2"));
}

#[test]
fn configs_merge_by_field_and_reject_bad_values() {
    let mut registry = Registry::default();
    registry.configure(":.__GLOBAL:", &json!({ "compatibility": "FULL" })).unwrap();
    registry.configure("", &json!({ "compatibility": "NONE" })).unwrap();
    registry.configure("a", &json!({ "normalize": true })).unwrap();
    let levels = ["a", ":.c:a"].map(|subject| registry.image.compatibility(subject));
    assert_eq!(levels, [Level::None, Level::Full]);
    for bad in [json!({"compatibility": "x"}), json!({"level": "FULL"}), json!({"alias": ":.c:"})] {
        assert_eq!(registry.configure("a", &bad), Err(Code::InvalidConfig));
    }
}

#[test]
fn full_registry_accepts_deletions() {
    let mut registry = Registry::default();
    registry.register("a", &record("a")).unwrap();
    registry.max_bytes = Some(registry.image.bytes());
    assert_eq!(registry.register("b", &record("b")), Err(Code::TooLarge));
    registry.delete("a", false).unwrap();
    registry.delete("a", true).unwrap();
    assert_eq!(registry.register("b", &record("b")), Ok((2, 1)));
}

/// Within the namespace `n`, Avro prints both `.A` and `n.A` as `A`.
#[test]
fn rejects_schema_whose_canonical_text_does_not_parse() {
    let fixed =
        |namespace| json!({"type": "fixed", "name": "A", "namespace": namespace, "size": 1});
    let fields = json!([
        { "name": "a", "type": [fixed(""), fixed("n")] },
        { "name": "b", "type": [".A", "n.A"] },
    ]);
    let schema = json!({ "type": "record", "name": "n.R", "fields": fields }).to_string();
    Schema::parse(barnabas_schema::Format::Avro, &schema, &[]).unwrap();
    assert_eq!(Registry::default().register("a", &schema), Err(Code::InvalidSchema));
}

#[test]
fn finds_protobuf_schema_by_its_serialized_form() {
    let body = |text: &str| json!({ "schemaType": "PROTOBUF", "schema": text });
    let mut registry = Registry::default();
    for (subject, field) in [("a", ""), ("a", "M next = 2;"), ("b", "M other = 2;")] {
        let text = format!("syntax = 'proto3'; message M {{ map<int32, M> m = 1; {field} }}");
        registry.post(subject, body(&text)).unwrap();
    }
    let image = &registry.image;
    for (subject, version, expected) in [("a", 1, Some(1)), ("a", 2, Some(2)), ("b", 1, None)] {
        let schema = Uncached.parse(image, image.entry(subject, version).unwrap()).unwrap();
        let request = serde_json::from_value(body(&schema.formatted("serialized"))).unwrap();
        let found = Registration::new(image, &Uncached, "a", &request, false).look_up(false);
        assert_eq!(found.unwrap().map(|entry| entry.id), expected);
    }
}

#[test]
fn explains_unescaped_schema_and_missing_type() {
    let error = serde_json::from_str::<SchemaRequest>(r#"{"schema":{"type":"int"}}"#).unwrap_err();
    assert!(error.to_string().contains("'schema' must be a string"), "{error}");
    for (schema_type, has_hint) in [(None, true), (Some("AVRO"), false)] {
        let body = json!({ "schema": "message M {}", "schemaType": schema_type });
        let (image, request) = (Image::default(), serde_json::from_value(body).unwrap());
        let plan = Registration::new(&image, &Uncached, "a", &request, false).plan(false);
        assert_eq!(plan.unwrap_err().message.contains("set schemaType"), has_hint);
    }
}
