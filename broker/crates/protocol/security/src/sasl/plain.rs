//! SASL/PLAIN (RFC 4616, `PlainSaslServer`).

use super::{SaslError, Secret, Users};

/// Validates the client message and returns the username.
pub(super) fn authenticate(message: &[u8], users: &dyn Users) -> Result<String, SaslError> {
    let message = String::from_utf8_lossy(message);
    let tokens: Vec<&str> = message.splitn(4, '\0').collect();
    let [identity, user, password] = tokens[..] else {
        return Err(SaslError::Tokens(tokens.len()));
    };
    if user.is_empty() {
        return Err(SaslError::NoUser);
    }
    if password.is_empty() {
        return Err(SaslError::NoPassword);
    }
    let repaired = undo_latin1(password);
    let is_match =
        |expected: &Secret| expected.is(password) || repaired.is_some_and(|it| expected.is(&it));
    if !users.password(user).is_some_and(is_match) {
        return Err(SaslError::Password);
    }
    if !identity.is_empty() && identity != user {
        return Err(SaslError::AuthorizationIdMismatch);
    }
    Ok(user.to_owned())
}

/// Java reads a UTF-8 properties file as ISO 8859-1, and sends each byte of a password as one
/// character. Returns the password as the file has it.
fn undo_latin1(password: &str) -> Option<String> {
    let bytes: Option<Vec<u8>> = password.chars().map(|it| u8::try_from(it).ok()).collect();
    String::from_utf8(bytes?).ok()
}

/// Builds the client message.
pub(super) fn message(user: &str, password: &Secret) -> Vec<u8> {
    format!("\0{user}\0{}", password.reveal()).into_bytes()
}

#[cfg(test)]
mod tests {
    use super::super::scram::tests::TestUsers;
    use super::*;

    #[test]
    fn accepts_utf8_password_decoded_as_latin1() {
        let users = TestUsers::new("alice", "p\u{e4}ss");
        let login =
            |password: &str| authenticate(&message("alice", &Secret::new(password)), &users);
        assert_eq!(login("p\u{e4}ss").unwrap(), "alice");
        assert_eq!(login("p\u{c3}\u{a4}ss").unwrap(), "alice");
        assert_eq!(login("p\u{c3}\u{b6}ss").unwrap_err(), SaslError::Password);
    }

    #[test]
    fn username_and_password_must_match() {
        let users = TestUsers::new("alice", "pencil");
        let denied = |message: &str| authenticate(message.as_bytes(), &users).unwrap_err();
        assert_eq!(authenticate(b"\0alice\0pencil", &users).unwrap(), "alice");
        assert_eq!(authenticate(b"alice\0alice\0pencil", &users).unwrap(), "alice");
        assert_eq!(
            authenticate(&message("alice", &Secret::new("pencil")), &users).unwrap(),
            "alice"
        );
        assert_eq!(denied("\0alice\0pencils"), SaslError::Password);
        assert_eq!(denied("\0bob\0pencil"), SaslError::Password);
        assert_eq!(denied("bob\0alice\0pencil"), SaslError::AuthorizationIdMismatch);
        assert_eq!(denied("\0\0pencil"), SaslError::NoUser);
        assert_eq!(denied("\0alice\0"), SaslError::NoPassword);
        assert_eq!(denied("alice"), SaslError::Tokens(1));
        assert_eq!(denied("\0alice\0pencil\0"), SaslError::Tokens(4));
    }
}
