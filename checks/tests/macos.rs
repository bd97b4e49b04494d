//! Checks that the stubs in testkit/macos cover every crate that calls Apple's frameworks. Only
//! `make release` links against them.

/// Name prefixes of the crates that bind the frameworks.
const BINDINGS: [&str; 4] =
    ["core-foundation", "security-framework", "system-configuration", "objc"];
/// The crates whose symbols the stubs list.
const CALLERS: [&str; 3] = ["iana-time-zone", "rustls-native-certs", "rustls-platform-verifier"];

#[test]
fn stubs_cover_callers_of_frameworks() {
    let lock = std::fs::read_to_string(barnabas_checks::repository().join("Cargo.lock")).unwrap();
    let is_binding = |name: &str| BINDINGS.iter().any(|prefix| name.starts_with(prefix));
    let callers = lock.split("[[package]]\nname = \"").skip(1).filter_map(|package| {
        let (name, rest) = package.split_once('"')?;
        let mut dependencies = rest.lines().filter_map(|line| line.strip_prefix(" \""));
        (!is_binding(name) && dependencies.any(is_binding)).then_some(name)
    });
    assert_eq!(
        callers.collect::<Vec<_>>(),
        CALLERS,
        "link the macOS CLI as in docs/internals/releases.md, then update CALLERS"
    );
}
