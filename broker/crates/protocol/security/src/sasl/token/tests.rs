use proptest::prelude::*;
use serde_json::json;

use super::super::token_keys::tests::Issuer;
use super::*;

pub(super) const NOW: i64 = 1_000_000;
/// Pattern for claim-like text that never has a subject.
const CLAIMS: &str = r#"\{("(exp|iat|aud)":[0-9"\[\]]{1,9},?)*\}?"#;

pub(super) fn rules() -> TokenRules {
    TokenRules {
        audiences: vec!["kafka".to_owned()],
        allows_unverified_audience: false,
        issuer: Some("https://issuer".to_owned()),
        clock_skew_s: 30,
        user_claim: "sub".to_owned(),
        scope_claim: "scope".to_owned(),
        groups_claim: None,
        checks_type: false,
    }
}

fn claims() -> Value {
    json!({
        "iss": "https://issuer", "aud": ["other", "kafka"], "sub": "app",
        "iat": NOW - 10, "exp": NOW + 60,
    })
}

#[test]
fn token_authenticates_subject_until_expiry() {
    let issuer = Issuer::new();
    let token = issuer.token(&claims());
    let check = |now_s| rules().check(&token, &issuer.keys(), now_s);
    let expected = BearerToken { user: "app".to_owned(), groups: Vec::new(), lifetime_ms: 60_000 };
    assert_eq!(check(NOW), Ok(expected));
    assert_eq!(check(NOW + 89).map(|token| token.lifetime_ms), Ok(1000));
    assert_eq!(check(NOW + 90), Err(InvalidToken::Expired));
}

#[test]
fn unverified_email_is_no_principal() {
    let issuer = Issuer::new();
    let by_email = TokenRules { user_claim: EMAIL.to_owned(), ..rules() };
    let accepted = [json!(true), json!("true"), json!(null)];
    for verified in accepted.iter().chain(&[json!(false), json!("false"), json!(0)]) {
        let mut claims = claims();
        (claims["email"], claims["email_verified"]) = ("a@x".into(), verified.clone());
        let check = |rules: &TokenRules| rules.check(&issuer.token(&claims), &issuer.keys(), NOW);
        let expected = (!accepted.contains(verified)).then_some(InvalidToken::UnverifiedEmail);
        assert_eq!(check(&by_email).err(), expected, "{verified}");
        assert_eq!(check(&rules()).err(), None, "{verified}");
    }
}

#[test]
fn rejects_forged_or_modified_token() {
    let (issuer, other) = (Issuer::new(), Issuer::new());
    let check = |token: &str| rules().check(token, &issuer.keys(), NOW);
    assert_eq!(check(&other.token(&claims())), Err(InvalidToken::Signature));
    let token = issuer.token(&claims());
    let parts: Vec<&str> = token.split('.').collect();
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let changed = part(json!({"sub": "admin", "iat": NOW, "exp": NOW + 60}));
    let changed = format!("{}.{changed}.{}", parts[0], parts[2]);
    assert_eq!(check(&changed), Err(InvalidToken::Signature));
    for malformed in ["", ".", "..", "a.b.c", parts[1]] {
        assert_eq!(check(malformed), Err(InvalidToken::Malformed), "{malformed}");
    }
    let long = format!("{}{token}", "a".repeat(LENGTH_MAX));
    assert_eq!(check(&long), Err(InvalidToken::Length));
}

#[test]
fn rejects_algorithm_confusion_and_none() {
    let issuer = Issuer::new();
    let check = |header: &str| {
        let token = issuer.sign(header, &claims().to_string());
        rules().check(&token, &issuer.keys(), NOW).map(|token| token.user)
    };
    assert_eq!(check(r#"{"alg": "ES256"}"#), Ok("app".to_owned()));
    for algorithm in ["none", "None", "HS256", "HS512", ""] {
        let header = json!({"alg": algorithm, "kid": "k"}).to_string();
        assert_eq!(check(&header), Err(InvalidToken::Algorithm), "{algorithm}");
    }
    // The key does not support these algorithms.
    for algorithm in ["RS256", "ES384", "EdDSA"] {
        let header = json!({"alg": algorithm, "kid": "k"}).to_string();
        assert_eq!(check(&header), Err(InvalidToken::Key), "{algorithm}");
    }
    assert_eq!(check(r#"{"alg": "ES256", "kid": "new"}"#), Err(InvalidToken::Key));
    assert_eq!(check(r#"{"alg": "ES256", "kid": "other"}"#), Err(InvalidToken::Signature));
    assert_eq!(check(r#"{"alg": "none", "alg": "ES256"}"#), Err(InvalidToken::Malformed));
    assert_eq!(check(r#"{"alg": "ES256", "typ": "a", "typ": "b"}"#), Err(InvalidToken::Malformed));
    let extended = r#"{"alg": "ES256", "crit": ["b64"], "b64": false}"#;
    assert_eq!(check(extended), Err(InvalidToken::Extension));
}

#[test]
fn ignores_keys_not_meant_for_verification() {
    let issuer = Issuer::new();
    let token = issuer.token(&claims());
    for other in [json!({"use": "enc"}), json!({"key_ops": ["sign"]}), json!({"alg": "ECDH-ES"})] {
        let checked = rules().check(&token, &issuer.keys_with(&other), NOW);
        assert_eq!(checked, Err(InvalidToken::Key), "{other}");
    }
    let same = issuer.keys_with(&json!({"use": "sig", "key_ops": ["verify"], "alg": "ES256"}));
    assert!(rules().check(&token, &same, NOW).is_ok());
}

#[test]
fn rejects_unexpected_claims() {
    let issuer = Issuer::new();
    let with = |name: &str, value: Value| {
        let mut claims = claims();
        claims[name] = value;
        rules().check(&issuer.token(&claims), &issuer.keys(), NOW).unwrap_err()
    };
    assert_eq!(with("iss", json!("https://other")), InvalidToken::Issuer);
    assert_eq!(with("iss", Value::Null), InvalidToken::Issuer);
    assert_eq!(with("aud", json!("other")), InvalidToken::Audience);
    assert_eq!(with("aud", json!([])), InvalidToken::Audience);
    assert_eq!(with("aud", Value::Null), InvalidToken::Audience);
    assert_eq!(with("nbf", json!(NOW + 31)), InvalidToken::NotYetValid);
    assert_eq!(with("nbf", json!(NOW + 61)), InvalidToken::Times);
    assert_eq!(with("iat", json!(NOW + 61)), InvalidToken::Times);
    let malformed = [
        ("exp", json!("soon")),
        ("exp", Value::Null),
        ("iat", Value::Null),
        ("iat", json!(-1)),
        ("nbf", json!("soon")),
        ("sub", json!(" ")),
        ("sub", json!(7)),
        ("scope", json!("")),
        ("scope", json!(["a", "a"])),
        ("scope", json!(["a", 7])),
    ];
    for (name, value) in malformed {
        assert_eq!(with(name, value), InvalidToken::Claim(name.to_owned()));
    }
    let twice = r#"{"sub": "app", "sub": "admin"}"#;
    let twice = issuer.sign(r#"{"alg": "ES256"}"#, twice);
    assert_eq!(rules().check(&twice, &issuer.keys(), NOW), Err(InvalidToken::Malformed));
}

#[test]
fn allows_unverified_audience_only_if_none_is_expected() {
    let issuer = Issuer::new();
    let error = |audiences| {
        let rules = TokenRules { audiences, allows_unverified_audience: true, ..rules() };
        rules.check(&issuer.token(&claims()), &issuer.keys(), NOW).err()
    };
    assert_eq!(error(Vec::new()), None);
    assert_eq!(error(vec!["elsewhere".to_owned()]), Some(InvalidToken::Audience));
}

#[test]
fn rejects_audience_when_none_is_expected() {
    let issuer = Issuer::new();
    let rules = TokenRules { audiences: Vec::new(), issuer: None, ..rules() };
    let check = |claims: &Value| rules.check(&issuer.token(claims), &issuer.keys(), NOW);
    assert_eq!(check(&claims()), Err(InvalidToken::Audience));
    let mut claims = claims();
    claims["aud"] = Value::Null;
    claims["scope"] = json!(["read", "write"]);
    assert_eq!(check(&claims).map(|token| token.user), Ok("app".to_owned()));
}

#[test]
fn reads_groups_from_configured_claim() {
    let issuer = Issuer::new();
    let groups = |claim: Option<&str>, value: Value| {
        let mut claims = claims();
        claims["a/b"] = value;
        let rules = TokenRules { groups_claim: claim.map(str::to_owned), ..rules() };
        rules.check(&issuer.token(&claims), &issuer.keys(), NOW).map(|token| token.groups)
    };
    assert!(groups(None, json!(["x"])).unwrap().is_empty());
    assert!(groups(Some("other"), json!(["x"])).unwrap().is_empty());
    assert_eq!(groups(Some("/a~1b/roles"), json!({"roles": ["x"]})).unwrap(), ["x"]);
    let read = |value: Value| groups(Some("a/b"), value);
    assert_eq!(read(json!(["/team/x", "", " X"])).unwrap(), ["/team/x", " X"]);
    assert_eq!(read(json!("x,y")).unwrap(), ["x,y"]);
    assert_eq!(read(json!(vec!["x"; GROUPS_MAX])).unwrap().len(), GROUPS_MAX);
    for value in [json!(vec!["x"; GROUPS_MAX + 1]), json!("x".repeat(GROUP_BYTES_MAX + 1))] {
        assert_eq!(read(value), Err(InvalidToken::Groups));
    }
    for value in [json!(["x", 7]), json!({"x": true}), json!("x\n")] {
        assert_eq!(read(value), Err(InvalidToken::Claim("a/b".to_owned())));
    }
}

#[test]
fn type_check_accepts_only_access_tokens() {
    let issuer = Issuer::new();
    for (media_type, claim, value, expected) in [
        ("JWT", "typ", "Bearer", true),
        ("JWT", "token_type", "bearer", true),
        ("JWT", "token_use", "access", true),
        ("at+JWT", "other", "", true),
        ("JWT", "other", "", false),
        ("JWT", "typ", "ID", false),
        ("JWT", "token_use", "id", false),
        ("at+jwt", "typ", "DPoP", false),
    ] {
        let mut claims = claims();
        claims[claim] = json!(value);
        let header = json!({"alg": "ES256", "typ": media_type}).to_string();
        let token = issuer.sign(&header, &claims.to_string());
        assert!(rules().check(&token, &issuer.keys(), NOW).is_ok());
        let strict = TokenRules { checks_type: true, ..rules() };
        let error = strict.check(&token, &issuer.keys(), NOW).err();
        assert_eq!(error, (!expected).then_some(InvalidToken::Type), "{header} {claims}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn rejects_arbitrary_input(text in ".*", claims in CLAIMS) {
        let issuer = Issuer::new();
        prop_assert!(rules().check(&text, &issuer.keys(), NOW).is_err());
        let signed = issuer.sign(&text, &claims);
        prop_assert!(rules().check(&signed, &issuer.keys(), NOW).is_err());
        let signed = issuer.sign(r#"{"alg": "ES256"}"#, &claims);
        prop_assert!(rules().check(&signed, &issuer.keys(), NOW).is_err());
    }
}
