use std::collections::BTreeSet;

use super::*;
use crate::SchemaId;
use crate::route::ROUTES;

#[tokio::test(start_paused = true)]
async fn serves_subject_lifecycle_on_any_broker() {
    let script = r#"
        GET /subjects => []
        POST /subjects/a%2Fb/versions {"schema":"\"int\""} => {"id":1}
        POST /subjects/a%2Fb/versions {"schema":"\"long\"","references":null} => {"id":2}
        POST /subjects/a%2Fb/versions {"schema":"\"null\""} => 40901
        GET /subjects/a%2Fb/versions/-1 => {"subject":"a/b","version":2,"id":2,"schema":"\"long\""}
        GET /schemas/ids/1?fetchMaxId=true => {"schema":"\"int\"","maxId":2}
        GET /schemas/ids/2/versions => [{"subject":"a/b","version":2}]
        GET /schemas?latestOnly=true => [{"subject":"a/b","version":2,"id":2,"schema":"\"long\""}]
        POST /subjects/a%2Fb {"schema":"\"null\""} => 40403
        POST /compatibility/subjects/a%2Fb/versions {"schema":"\"int\""} => {"is_compatible":false}
        POST /compatibility/subjects/a%2Fb/versions/1 {"schema":"\"int\""} => {"is_compatible":true}
        DELETE /subjects/a%2Fb/versions/1?permanent=true => 40407
        DELETE /subjects/a%2Fb/versions/1 => 1
        DELETE /subjects/a%2Fb/versions/1 => 40406
        GET /subjects/a%2Fb/versions/1 => 40402
        GET /subjects/a%2Fb/versions?deletedAsNegative=true => [-1,2]
        DELETE /subjects/a%2Fb => [2]
        GET /subjects/a%2Fb/versions => 40401
        GET /subjects?deletedOnly=True => ["a/b"]
        GET /schemas/ids/1/schema => "int"
    "#;
    Cluster::start().expect(&Caller::broker(), script).await;
}

#[tokio::test(start_paused = true)]
async fn serves_settings_contexts_and_aliases() {
    let script = r#"
        GET /config => {"compatibilityLevel":"BACKWARD"}
        PUT /config {"compatibility":"full"} => {"compatibility":"FULL"}
        GET /config/a => 40408
        GET /config/a?defaultToGlobal=true => {"compatibilityLevel":"FULL"}
        GET /mode/a => 40409
        PUT /contexts/c/mode {"mode":"IMPORT"} => {"mode":"IMPORT"}
        POST /subjects/a/versions {"schema":"\"int\""} => {"id":1}
        POST /contexts/.c/subjects/b/versions {"schema":"\"long\"","id":1} => {"id":1}
        GET /schemas/ids/1/schema?subject=b => "long"
        GET /schemas/ids/1/schema?subject=other => "int"
        GET /contexts/.c/schemas/ids/1/schema => "long"
        GET /subjects/b/versions/1/schema => "long"
        GET /subjects => [":.c:b","a"]
        GET /subjects?offset=1&limit=1 => ["a"]
        GET /contexts/.c/subjects => [":.c:b"]
        GET /contexts => [".",".c"]
        DELETE /contexts/.c => 42211
        PUT /config/x {"alias":"a"} => {"alias":"a"}
        GET /subjects/x/versions/latest/schema => "int"
        DELETE /subjects/x?exact=true => 42205
        DELETE /subjects/x => 42205
        DELETE /subjects/x/versions/1 => 42205
        POST /subjects/x/versions?exact=true&exact=true {"schema":"\"int\""} => 42205
        GET /subjects/b/versions/1?exact=true => 40401
        PUT /config/x {"alias":null} => {}
        GET /schemas/guids/ef524ea1-b91e-7317-3d93-8ade36c1db32 => {"schema":"\"int\""}
    "#;
    Cluster::start().expect(&Caller::broker(), script).await;
}

#[tokio::test(start_paused = true)]
async fn rejects_bad_requests_without_writing() {
    let script = r#"
        GET /associations => 404
        GET /associations/resources/-/orders?resourceType=topic => 404
        PUT /subjects => 405
        GET /subjects?offset=-1 => 400
        GET /contexts/a:b/subjects => 400
        GET /schemas/ids/x => 40403
        GET /subjects/a/versions/0 => 42202
        POST /subjects/a/versions { => 400
        POST /subjects/a/versions {} => 42201
        POST /subjects/a/versions {"schema":"nope"} => 42201
        POST /subjects/a/versions {"schema":"{}","schemaType":"XML"} => 42201
        POST /subjects/a%0A/versions {"schema":"\"int\""} => 42208
        PUT /mode {"mode":"x"} => 42204
        DELETE /config/a => 40401
    "#;
    let cluster = Cluster::start();
    cluster.expect(&Caller::broker(), script).await;
    assert_eq!(cluster.with(|log| log.end), 0);
}

#[tokio::test]
async fn openapi_document_lists_every_route() {
    let document: Value = serde_json::from_str(Cluster::start().registry(0).openapi()).unwrap();
    let documented = document["paths"].as_object().unwrap().iter().flat_map(|(path, methods)| {
        methods.as_object().unwrap().keys().map(move |method| format!("{method} {path}"))
    });
    let served =
        ROUTES.iter().map(|(method, path, _)| format!("{} /{path}", method.to_lowercase()));
    assert_eq!(documented.collect::<BTreeSet<_>>(), served.collect());
}

#[tokio::test(start_paused = true)]
async fn lookup_by_id_and_subject_returns_version_to_new_clients() {
    let cluster = Cluster::start();
    let script = r#"
        POST /subjects/a/versions {"schema":"\"long\""} => {"id":1}
        POST /subjects/b/versions {"schema":"\"int\""} => {"id":2}
        POST /subjects/b/versions {"schema":"\"long\""} => {"id":1}
        GET /schemas/ids/1?subject=b => {"schema":"\"long\""}
    "#;
    cluster.expect(&Caller::broker(), script).await;
    let mut request = ApiRequest::new("GET".parse().unwrap(), "/schemas/ids/1?subject=b", "");
    request.headers.insert("confluent-accept-unknown-properties", "true".parse().unwrap());
    let response = cluster.registry(1).handle(Caller::broker(), request).await;
    let body: Value = serde_json::from_slice(&response.body).unwrap();
    assert_eq!(json!([body["subject"], body["version"]]), json!(["b", 2]));
}

#[tokio::test(start_paused = true)]
async fn resolves_ids_of_records_in_context_of_their_subject() {
    let cluster = Cluster::start();
    let script = r#"
        POST /subjects/refunds/versions {"schema":"\"long\""} => {"id":1}
        POST /contexts/.c/subjects/orders/versions {"schema":"\"int\""} => {"id":1}
        GET /schemas/guids/ef524ea1-b91e-7317-3d93-8ade36c1db32/ids => [{"context":".c","id":1}]
    "#;
    cluster.expect(&Caller::broker(), script).await;
    let registry = cluster.registry(1);
    let guid = SchemaId::Guid(0xef52_4ea1_b91e_7317_3d93_8ade_36c1_db32_u128.to_be_bytes());
    for (subject, id, text, has_id) in [
        ("orders", SchemaId::Id(1), "\"int\"", true),
        ("refunds", SchemaId::Id(1), "\"long\"", true),
        ("other", SchemaId::Id(1), "\"long\"", false),
        (":.c:refunds", SchemaId::Id(1), "\"int\"", false),
        ("orders", guid, "\"int\"", true),
        ("refunds", guid, "\"int\"", false),
    ] {
        assert_eq!(registry.schema(subject, id).await.unwrap().canonical(), text, "{subject}");
        assert_eq!(registry.cached(subject, id).unwrap().canonical(), text, "{subject}");
        assert_eq!(registry.has_id(subject, id), has_id, "{subject}");
    }
}

#[tokio::test(start_paused = true)]
async fn keeps_contexts_apart_for_guids_and_producers() {
    let cluster = Cluster::start();
    let script = r#"
        POST /subjects/a/versions {"schema":"\"int\""} => {"id":1}
        POST /contexts/.c/subjects/b/versions {"schema":"\"int\""} => {"id":1}
        POST /contexts/.c/subjects/a/versions {"schema":"\"string\""} => {"id":2}
    "#;
    cluster.expect(&Caller::broker(), script).await;
    for (subject, contexts) in [("a", [".", ".c"]), ("b", [".c", "."]), (":.c:", [".c", "."])] {
        let line =
            format!("GET /schemas/guids/ef524ea1b91e73173d938ade36c1db32/ids?subject={subject}");
        let expected = json!(contexts.map(|it| json!({"context": it, "id": 1})));
        assert_eq!(cluster.send_as(&Caller::broker(), 1, &line).await, expected, "{subject}");
    }
    assert!(cluster.registry(1).has_id(":.c:a", SchemaId::Id(2)));
    assert!(!cluster.registry(1).has_id("a", SchemaId::Id(2)));
}
