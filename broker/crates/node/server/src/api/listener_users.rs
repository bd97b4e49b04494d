//! The credentials that a listener accepts.

use std::cell::OnceCell;

use barnabas_client::{Credentials, read_token};
use barnabas_controller::TokenPrincipal;
use barnabas_metadata::Image;
use barnabas_security::Principal;
use barnabas_security::sasl::{
    BearerToken, DelegationToken, InvalidToken, ScramCredential, ScramMechanism, ScramUsers,
    Secret, Users,
};

use crate::config::{SaslListener, TokenValidation};
use crate::node::Node;

/// Credential lookup for a listener: PLAIN from the configuration, SCRAM and delegation tokens from
/// the metadata.
pub(crate) struct ListenerUsers<'a> {
    pub listener: &'a SaslListener,
    pub image: &'a Image,
    pub node: &'a Node,
    /// The user who requested the delegation token that was looked up, if one was.
    pub token_requester: OnceCell<String>,
}

impl ListenerUsers<'_> {
    /// Keeps a token from getting the ACLs of another user of the same name.
    pub(crate) fn check_token_user(&self, user: &str) -> Result<(), InvalidToken> {
        let Some(tokens) = &self.listener.tokens else { return Err(InvalidToken::Malformed) };
        let is_allowed = tokens.allows_shared_names
            || !tokens.principal_prefix.is_empty()
            || !self.signs_in_without_token(user)
            || self.is_own_name(tokens, user);
        if is_allowed { Ok(()) } else { Err(InvalidToken::SharedName) }
    }

    fn signs_in_without_token(&self, user: &str) -> bool {
        let mut listeners = self.node.security.sasl.listeners.values();
        ScramMechanism::ALL.iter().any(|it| self.image.scram.get(it.id(), user).is_some())
            || listeners.any(|it| it.passwords.contains_key(user))
            || user == Principal::anonymous().name()
    }

    /// Whether this node's own token names `user`. A password for that name must not lock the
    /// nodes out.
    fn is_own_name(&self, tokens: &TokenValidation, user: &str) -> bool {
        let sasl = &self.node.security.sasl;
        let own = sasl.to_brokers.iter().chain(&sasl.to_controllers).filter_map(|it| match it {
            Credentials::TokenFile(path) => read_token(path).ok(),
            Credentials::Issued(token) => token.get().ok(),
            Credentials::Fixed(_) | Credentials::DelegationToken(_) => None,
        });
        own.filter_map(|it| self.validate(tokens, it.reveal()).ok()).any(|it| it.user == user)
    }

    fn validate(&self, tokens: &TokenValidation, token: &str) -> Result<BearerToken, InvalidToken> {
        tokens.keys.check(&tokens.rules, token, self.node.clock.wall_ms() / 1000)
    }
}

impl Users for ListenerUsers<'_> {
    fn password(&self, user: &str) -> Option<&Secret> {
        self.listener.passwords.get(user)
    }

    fn token(&self, token: &str) -> Result<BearerToken, InvalidToken> {
        let Some(tokens) = &self.listener.tokens else { return Err(InvalidToken::Malformed) };
        let mut token = self.validate(tokens, token)?;
        self.check_token_user(&token.user)?;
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
        let record = self.image.tokens.get(id)?;
        self.token_requester.get_or_init(|| TokenPrincipal::parse(&record.requester).name);
        self.node.security.tokens.find(&self.image.tokens, mechanism, id, self.seed(), now_ms)
    }

    fn seed(&self) -> &[u8] {
        self.node.security.sasl.seed.reveal().as_bytes()
    }
}
