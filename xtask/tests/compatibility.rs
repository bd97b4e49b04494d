//! Checks that docs/compatibility.md names every compatibility test of the harness.

use std::collections::BTreeSet;

use barnabas_e2e::suites::Suite;
use barnabas_e2e::{client_matrix, frameworks, scenario, tools};
use clap::ValueEnum;

#[test]
fn every_check_has_a_row() {
    let suites = Suite::value_variants().iter().filter_map(ValueEnum::to_possible_value);
    let suites: Vec<String> = suites.map(|suite| format!("suite {}", suite.get_name())).collect();
    let expected: BTreeSet<String> = client_matrix::names()
        .map(|name| format!("clients {name}"))
        .chain(frameworks::names().map(|name| format!("frameworks {name}")))
        .chain(tools::names().map(|name| format!("tools {name}")))
        .chain(scenario::with_connect().into_iter().map(|name| format!("scenarios {name}")))
        .chain(suites)
        .chain(["kafka-2", "kafka-3", "flink", "streams"].map(|name| format!("test link-{name}")))
        .chain(
            ["test more-clients", "test keycloak", "scenarios client-examples"].map(str::to_owned),
        )
        .chain(["", "-previous"].map(|suffix| format!("test rolling-replacement{suffix}")))
        .chain(["scenarios", "test kind", "test drop-in", "test serializers"].map(str::to_owned))
        .chain(["test docker-kind", "test docker-compose", "test gitops"].map(str::to_owned))
        .chain(["test release-compose".to_owned()])
        .collect();
    let path = barnabas_testkit::repository().join("docs/compatibility.md");
    let page = std::fs::read_to_string(path).unwrap();
    let comments = page.lines().filter_map(|line| line.strip_suffix(" --> |")?.split_once("<!-- "));
    let checks = comments.flat_map(|(_, comment)| comment.split('`').skip(1).step_by(2));
    let documented: BTreeSet<String> = checks.map(str::to_owned).collect();
    assert_eq!(documented, expected);
}
