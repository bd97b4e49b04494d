//! SASL/OAUTHBEARER (RFC 7628, `OAuthBearerSaslServer`).

use super::{BearerToken, Mechanism, SaslError, Secret, Users};

/// The client's acknowledgement of a rejected token.
const ERROR_ACK: &[u8] = &[1];

/// Validates the initial client response.
pub(super) fn authenticate(
    message: &[u8],
    is_reauthentication: bool,
    users: &dyn Users,
) -> Result<BearerToken, SaslError> {
    let malformed =
        SaslError::Credentials { mechanism: Mechanism::OauthBearer.name(), is_reauthentication };
    let (identity, token) = parse(message).ok_or(malformed)?;
    let validated = users.token(token).map_err(SaslError::Token)?;
    match identity {
        Some(identity) if identity != validated.user => Err(SaslError::SubjectMismatch {
            identity: identity.to_owned(),
            subject: validated.user,
        }),
        _ => Ok(validated),
    }
}

/// Returns the optional authorization id and the token, or `None` if the message is malformed.
fn parse(message: &[u8]) -> Option<(Option<&str>, &str)> {
    let (header, pairs) = std::str::from_utf8(message).ok()?.split_once('\u{1}')?;
    // Channel binding is unsupported, so the GS2 flag must be `n`.
    let identity = match header.strip_prefix("n,")?.strip_suffix(',')? {
        "" => None,
        attribute => Some(attribute.strip_prefix("a=").filter(|name| !name.is_empty())?),
    };
    let mut values = pairs.split('\u{1}').filter_map(|pair| pair.strip_prefix("auth="));
    let (scheme, token) = values.next()?.split_once(' ')?;
    let is_bearer = scheme.eq_ignore_ascii_case("bearer") && values.next().is_none();
    is_bearer.then_some((identity, token.trim()))
}

/// Builds the initial client response.
pub(super) fn message(token: &Secret) -> Vec<u8> {
    format!("n,,\u{1}auth=Bearer {}\u{1}\u{1}", token.reveal()).into_bytes()
}

/// Returns the client's acknowledgement if the server sent an error.
pub(super) fn error_ack(response: &[u8]) -> Option<Vec<u8>> {
    (!response.is_empty()).then(|| ERROR_ACK.to_vec())
}

#[cfg(test)]
mod tests {
    use super::super::InvalidToken;
    use super::super::scram::tests::TestUsers;
    use super::*;

    #[test]
    fn requires_valid_token_and_matching_authorization_id() {
        let users = TestUsers::new("alice", "pencil");
        let response = |message: &str| {
            let message = message.replace('|', "\u{1}");
            authenticate(message.as_bytes(), false, &users).map(|validated| validated.user)
        };
        assert_eq!(response("n,,|auth=Bearer pencil||"), Ok("alice".to_owned()));
        assert_eq!(response("n,a=alice,|auth=bearer pencil|ext=1||"), Ok("alice".to_owned()));
        let other = response("n,a=bob,|auth=Bearer pencil||").unwrap_err();
        assert_eq!(
            other.client_message(),
            "Authentication failed: Client requested an authorization id (bob) that is different \
             from the token's principal name (alice)"
        );
        let unknown = SaslError::Token(InvalidToken::Malformed);
        assert_eq!(unknown.client_message(), r#"{"status":"invalid_token"}"#);
        assert_eq!(response("n,,|auth=Bearer pencils||"), Err(unknown));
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
                response(message).unwrap_err().client_message(),
                "Authentication failed during authentication due to invalid credentials with SASL \
                 mechanism OAUTHBEARER",
                "{message}"
            );
        }
    }
}
