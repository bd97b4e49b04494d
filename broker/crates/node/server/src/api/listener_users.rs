//! The credentials that a listener accepts.

use barnabas_metadata::Image;
use barnabas_security::sasl::{
    BearerToken, DelegationToken, InvalidToken, ScramCredential, ScramMechanism, ScramUsers,
    Secret, Users,
};

use crate::config::SaslListener;
use crate::node::Node;

/// Credential lookup for a listener: PLAIN from the configuration, SCRAM and delegation tokens from
/// the metadata.
pub(crate) struct ListenerUsers<'a> {
    pub listener: &'a SaslListener,
    pub image: &'a Image,
    pub node: &'a Node,
}

impl Users for ListenerUsers<'_> {
    fn password(&self, user: &str) -> Option<&Secret> {
        self.listener.passwords.get(user)
    }

    fn token(&self, token: &str) -> Result<BearerToken, InvalidToken> {
        let Some(tokens) = &self.listener.tokens else { return Err(InvalidToken::Malformed) };
        let mut token =
            tokens.keys.check(&tokens.rules, token, self.node.clock.wall_ms() / 1000)?;
        for name in token.groups.iter_mut().chain([&mut token.user]) {
            name.insert_str(0, &tokens.principal_prefix);
        }
        Ok(token)
    }
}

impl ScramUsers for ListenerUsers<'_> {
    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let record = self.image.scram.get(mechanism.id(), user)?;
        Some(ScramCredential {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: u32::try_from(record.iterations).ok()?,
        })
    }

    fn delegation_token(&self, mechanism: ScramMechanism, id: &str) -> Option<DelegationToken> {
        let now_ms = self.node.clock.wall_ms();
        self.node.security.tokens.find(&self.image.tokens, mechanism, id, self.seed(), now_ms)
    }

    fn seed(&self) -> &[u8] {
        self.node.security.sasl.seed.reveal().as_bytes()
    }
}
