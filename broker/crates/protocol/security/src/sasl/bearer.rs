//! OAUTHBEARER: a token that somebody else has signed (RFC 7628, `OAuthBearerSaslServer`).

use super::{BearerToken, Denied, Mechanism, Secret, Users};

/// What a client answers after the server has refused its token.
const GIVEN_UP: &[u8] = &[1];

/// Checks the one message of a client. `again` says that it was authenticated before.
pub(super) fn authenticate(
    message: &[u8],
    again: bool,
    users: &dyn Users,
) -> Result<BearerToken, Denied> {
    let malformed = Denied::Credentials { mechanism: Mechanism::OauthBearer.name(), again };
    let (identity, token) = parse(message).ok_or(malformed)?;
    let known = users.token(token).map_err(Denied::Token)?;
    match identity {
        Some(identity) if identity != known.user => {
            Err(Denied::OtherSubject { identity: identity.to_owned(), subject: known.user })
        }
        _ => Ok(known),
    }
}

/// For whom the client wants to act, if it says so, and its token; none of a malformed message.
fn parse(message: &[u8]) -> Option<(Option<&str>, &str)> {
    let (header, pairs) = std::str::from_utf8(message).ok()?.split_once('\u{1}')?;
    // Channel binding is not supported: `n` says that the client does not, either.
    let identity = match header.strip_prefix("n,")?.strip_suffix(',')? {
        "" => None,
        named => Some(named.strip_prefix("a=").filter(|name| !name.is_empty())?),
    };
    let mut values = pairs.split('\u{1}').filter_map(|pair| pair.strip_prefix("auth="));
    let (scheme, token) = values.next()?.split_once(' ')?;
    let is_bearer = scheme.eq_ignore_ascii_case("bearer") && values.next().is_none();
    is_bearer.then_some((identity, token.trim()))
}

/// What a client sends.
pub(super) fn message(token: &Secret) -> Vec<u8> {
    format!("n,,\u{1}auth=Bearer {}\u{1}\u{1}", token.reveal()).into_bytes()
}

/// What a client sends next, if anything.
pub(super) fn after(answer: &[u8]) -> Option<Vec<u8>> {
    (!answer.is_empty()).then(|| GIVEN_UP.to_vec())
}

#[cfg(test)]
mod tests {
    use super::super::InvalidToken;
    use super::super::scram::tests::Known;
    use super::*;

    #[test]
    fn a_token_has_to_be_known_and_the_client_acts_for_its_subject() {
        let users = Known::new("alice", "pencil");
        let answer = |message: &str| {
            let message = message.replace('|', "\u{1}");
            authenticate(message.as_bytes(), false, &users).map(|known| known.user)
        };
        assert_eq!(answer("n,,|auth=Bearer pencil||"), Ok("alice".to_owned()));
        assert_eq!(answer("n,a=alice,|auth=bearer pencil|ext=1||"), Ok("alice".to_owned()));
        let other = answer("n,a=bob,|auth=Bearer pencil||").unwrap_err();
        assert_eq!(
            other.answer(),
            "Authentication failed: Client requested an authorization id (bob) that is different \
             from the token's principal name (alice)"
        );
        let unknown = Denied::Token(InvalidToken::Form);
        assert_eq!(unknown.answer(), r#"{"status":"invalid_token"}"#);
        assert_eq!(answer("n,,|auth=Bearer pencils||"), Err(unknown));
        let malformed = [
            "",
            "n,,",
            "n,,||",
            "n,,|auth=pencil||",
            "n,,|auth=Basic pencil||",
            "n,,|auth=Bearer pencil|auth=Bearer pencil||",
            "p,,|auth=x y||",
            "n,a=,|auth=Bearer pencil||",
        ];
        for message in malformed {
            assert_eq!(
                answer(message).unwrap_err().answer(),
                "Authentication failed during authentication due to invalid credentials with SASL \
                 mechanism OAUTHBEARER",
                "{message}"
            );
        }
    }
}
