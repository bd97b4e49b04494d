//! Checks that each chart alert has a runbook. `make qualify` also tests that the alerts fire.

use std::collections::BTreeSet;

use serde_yaml::Value;

#[test]
fn promtool_tests_every_showback_query() {
    let read = |name: &str| std::fs::read_to_string(barnabas_checks::repository().join(name));
    let page = read("docs/security/teams.md").unwrap();
    let tests = read("xtask/tests/alerts/tenants.yaml").unwrap();
    let documented: Vec<_> = page.split('`').filter(|it| it.contains("[30d")).collect();
    let tested: Vec<_> = tests.lines().filter_map(|it| it.strip_prefix("  - expr: ")).collect();
    assert_eq!(documented, tested);
}

#[test]
fn every_alert_has_runbook() {
    let root = barnabas_checks::repository();
    let rules = std::fs::read(root.join("charts/barnabas-operator/alerts.yaml")).unwrap();
    let rules: Value = serde_yaml::from_slice(&rules).unwrap();
    let groups = rules["groups"].as_sequence().unwrap().iter();
    let mut alerts = BTreeSet::new();
    for rule in groups.flat_map(|group| group["rules"].as_sequence().unwrap()) {
        let alert = rule["alert"].as_str().unwrap();
        let link = format!("docs/alerts.md#{}", alert.to_lowercase());
        assert_eq!(rule["annotations"]["runbook_url"].as_str(), Some(link.as_str()));
        alerts.insert(alert.to_owned());
    }
    let page = std::fs::read_to_string(root.join("docs/alerts.md")).unwrap();
    let sections = page.lines().filter_map(|line| line.strip_prefix("### "));
    assert_eq!(sections.map(str::to_owned).collect::<BTreeSet<_>>(), alerts);
}
