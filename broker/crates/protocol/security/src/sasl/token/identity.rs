//! A user's identity from an ID token (OpenID Connect Core 3.1.3.7 and 12.2) or UserInfo (5.3).

use serde_json::Value;

use super::{EMAIL, InvalidToken, JsonObject, Jwks, TokenRules, is_email_verified, verify};

const NAME_CHARS_MAX: usize = 100;

/// What an ID token must say, besides the rules of the listener.
#[derive(Clone, Copy, Debug)]
pub struct IdTokenRules<'a> {
    /// The issuer in the discovery document.
    pub issuer: &'a str,
    /// The client that requested the token.
    pub client_id: &'a str,
    /// The nonce of the sign-in.
    pub nonce: &'a str,
    /// The subject of the sign-in, if the token comes from a refresh.
    pub subject: Option<&'a str>,
}

/// What a provider has said about one subject. The first source that has a claim decides.
pub struct UserClaims {
    /// The `sub` claim.
    pub subject: String,
    sources: Vec<JsonObject>,
}

impl TokenRules {
    /// Validates an ID token. `now_s` is Unix time.
    ///
    /// # Errors
    ///
    /// See [`InvalidToken`].
    pub fn check_id_token(
        &self,
        token: &str,
        expected: IdTokenRules<'_>,
        keys: &Jwks,
        now_s: i64,
    ) -> Result<UserClaims, InvalidToken> {
        let (_, claims, _) = verify(token, keys)?;
        let is_expected = self.issuer.as_deref().is_none_or(|it| it == expected.issuer);
        if !is_expected || claims.text("iss") != Some(expected.issuer) {
            return Err(InvalidToken::Issuer);
        }
        let audiences = match claims.get("aud") {
            Some(Value::Array(all)) => all.as_slice(),
            one => one.map_or(&[][..], std::slice::from_ref),
        };
        let is_client = |it: &Value| it.as_str() == Some(expected.client_id);
        let is_trusted = |it: &Value| is_client(it) || self.audiences.iter().any(|own| it == own);
        if !audiences.iter().any(is_client)
            || !audiences.iter().all(is_trusted)
            || !claims.get("azp").is_none_or(is_client)
        {
            return Err(InvalidToken::Client);
        }
        self.check_times(&claims, now_s)?;
        let may_omit_nonce = expected.subject.is_some() && claims.get("nonce").is_none();
        if !may_omit_nonce && claims.text("nonce") != Some(expected.nonce) {
            return Err(InvalidToken::Claim("nonce".to_owned()));
        }
        let subject = claims.text("sub").filter(|it| !it.is_empty());
        let subject = subject.filter(|it| expected.subject.is_none_or(|known| known == *it));
        let subject = subject.ok_or_else(|| InvalidToken::Claim("sub".to_owned()))?.to_owned();
        Ok(UserClaims { subject, sources: vec![claims] })
    }
}

impl UserClaims {
    /// Nothing is known yet about the subject of an earlier ID token.
    #[must_use]
    pub fn new(subject: &str) -> Self {
        Self { subject: subject.to_owned(), sources: Vec::new() }
    }

    /// Adds a UserInfo response.
    ///
    /// # Errors
    ///
    /// Fails unless it is a JSON object about the same subject.
    pub fn add_user_info(&mut self, response: &[u8]) -> Result<(), InvalidToken> {
        let claims = serde_json::from_slice::<JsonObject>(response).ok();
        let claims = claims.filter(|it| it.text("sub") == Some(&self.subject));
        self.sources.push(claims.ok_or_else(|| InvalidToken::Claim("sub".to_owned()))?);
        Ok(())
    }

    /// The principal's name.
    ///
    /// # Errors
    ///
    /// Fails if the claim is missing, or is an email address that the provider has not verified.
    pub fn user(&self, rules: &TokenRules) -> Result<&str, InvalidToken> {
        let user = self.sources.iter().find_map(|it| rules.user(it).ok());
        let user = user.ok_or_else(|| InvalidToken::Claim(rules.user_claim.clone()))?;
        if rules.user_claim != EMAIL {
            return Ok(user);
        }
        let mut about_it = self.sources.iter().filter(|it| rules.user(it) == Ok(user));
        match about_it.find_map(is_email_verified) {
            Some(true) => Ok(user),
            _ => Err(InvalidToken::UnverifiedEmail),
        }
    }

    /// The groups, or `None` if the rules name a claim that no source has.
    ///
    /// # Errors
    ///
    /// Fails if the claim is invalid, or the provider has withheld it.
    pub fn groups(&self, rules: &TokenRules) -> Result<Option<Vec<String>>, InvalidToken> {
        let Some(claim) = &rules.groups_claim else { return Ok(Some(Vec::new())) };
        if let Some(source) = self.sources.iter().find(|it| it.find(claim).is_some()) {
            return rules.groups(source).map(Some);
        }
        // Entra ID replaces more than 200 groups with a distributed claim.
        let mut elsewhere = self.sources.iter().filter_map(|it| it.get("_claim_names"));
        if elsewhere.any(|names| names.get(claim.trim_start_matches('/')).is_some()) {
            return Err(InvalidToken::GroupsOmitted);
        }
        Ok(None)
    }

    /// A name for display. Users can often choose it.
    #[must_use]
    pub fn name(&self) -> Option<String> {
        let find = |claim: &str| self.sources.iter().find_map(|it| it.text(claim));
        let mut names = ["name", "preferred_username", EMAIL].into_iter().filter_map(find);
        names.find(|it| !it.is_empty()).map(|it| it.chars().take(NAME_CHARS_MAX).collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::sasl::token::tests::{NOW, rules};
    use crate::sasl::token_keys::tests::Issuer;

    const SIGN_IN: IdTokenRules<'static> =
        IdTokenRules { issuer: "https://issuer", client_id: "console", nonce: "n", subject: None };

    fn check(changes: &Value, expected: IdTokenRules<'_>) -> Result<UserClaims, InvalidToken> {
        let mut claims = json!({
            "iss": "https://issuer", "aud": "console", "sub": "ana", "nonce": "n",
            "iat": NOW, "exp": NOW + 60,
        });
        for (name, value) in changes.as_object().unwrap() {
            claims[name] = value.clone();
        }
        let issuer = Issuer::new();
        rules().check_id_token(&issuer.token(&claims), expected, &issuer.keys(), NOW)
    }

    #[test]
    fn accepts_only_tokens_of_this_client_and_sign_in() {
        let claim = |name: &str| Some(InvalidToken::Claim(name.to_owned()));
        let refresh = IdTokenRules { subject: Some("ana"), ..SIGN_IN };
        let other = IdTokenRules { issuer: "https://other", ..SIGN_IN };
        for (changes, expected, error) in [
            (json!({}), SIGN_IN, None),
            (json!({"aud": ["kafka", "console"], "azp": "console"}), SIGN_IN, None),
            (json!({"aud": "kafka"}), SIGN_IN, Some(InvalidToken::Client)),
            (json!({"aud": null}), SIGN_IN, Some(InvalidToken::Client)),
            (json!({"aud": ["console", "other"]}), SIGN_IN, Some(InvalidToken::Client)),
            (json!({"azp": "other"}), SIGN_IN, Some(InvalidToken::Client)),
            (json!({"iss": "https://other"}), SIGN_IN, Some(InvalidToken::Issuer)),
            (json!({"iss": "https://other"}), other, Some(InvalidToken::Issuer)),
            (json!({"iat": 0, "exp": NOW - 30}), SIGN_IN, Some(InvalidToken::Expired)),
            (json!({"nonce": null}), SIGN_IN, claim("nonce")),
            (json!({"nonce": null}), refresh, None),
            (json!({"nonce": "m"}), refresh, claim("nonce")),
            (json!({"sub": "bob"}), refresh, claim("sub")),
            (json!({"sub": ""}), SIGN_IN, claim("sub")),
        ] {
            assert_eq!(check(&changes, expected).err(), error, "{changes}");
        }
    }

    #[test]
    fn email_is_a_principal_only_if_that_address_is_verified() {
        let rules = TokenRules { user_claim: EMAIL.to_owned(), ..rules() };
        for (verified, info, is_accepted) in [
            (json!(true), json!({"sub": "ana"}), true),
            (json!("true"), json!({"sub": "ana"}), true),
            (json!(null), json!({"sub": "ana"}), false),
            (json!(null), json!({"sub": "ana", "email": "a@x", "email_verified": true}), true),
            (json!(null), json!({"sub": "ana", "email": "b@x", "email_verified": true}), false),
            (json!(false), json!({"sub": "ana", "email": "a@x", "email_verified": true}), false),
        ] {
            let changes = json!({"email": "a@x", "email_verified": verified});
            let mut claims = check(&changes, SIGN_IN).unwrap();
            claims.add_user_info(info.to_string().as_bytes()).unwrap();
            assert_eq!(claims.user(&rules).is_ok(), is_accepted, "{changes} {info}");
        }
    }

    #[test]
    fn groups_come_from_the_same_subject_and_are_never_dropped() {
        let rules = TokenRules { groups_claim: Some("groups".to_owned()), ..rules() };
        let mut claims = check(&json!({}), SIGN_IN).unwrap();
        assert!(claims.add_user_info(br#"{"sub": "bob", "groups": ["admin"]}"#).is_err());
        assert_eq!(claims.groups(&rules), Ok(None));
        claims.add_user_info(br#"{"sub": "ana", "groups": ["shop"]}"#).unwrap();
        assert_eq!(claims.groups(&rules), Ok(Some(vec!["shop".to_owned()])));
        let claims = check(&json!({"_claim_names": {"groups": "src1"}}), SIGN_IN).unwrap();
        assert_eq!(claims.groups(&rules), Err(InvalidToken::GroupsOmitted));
    }
}
