//! Settings for clusters with SASL authentication and ACLs.

use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use base64::prelude::{BASE64_STANDARD, Engine};

/// The listener of clients and brokers.
pub const LISTENER: &str = "SASL_PLAINTEXT";
/// Username of all nodes.
const NODE: &str = "node";
/// Username of all clients except the users in ACL tests.
const CLIENT: &str = "client";

/// The clients' SASL credentials.
#[must_use]
pub fn client() -> SaslCredentials {
    let (mechanism, user) = (Mechanism::Plain, CLIENT.to_owned());
    SaslCredentials { mechanism, user, password: Secret::new(CLIENT) }
}

/// The clients' `Authorization` header.
#[must_use]
pub fn http_client() -> String {
    format!("Basic {}", BASE64_STANDARD.encode(format!("{CLIENT}:{CLIENT}")))
}

/// A node's authentication and authorization settings.
#[must_use]
pub fn settings(is_broker: bool) -> Vec<(String, String)> {
    let login = format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"{NODE}\" password=\"{NODE}\" \
         user_{NODE}=\"{NODE}\" user_{CLIENT}=\"{CLIENT}\";"
    );
    let login_at = |listener: &str| {
        let listener = listener.to_lowercase();
        (format!("listener.name.{listener}.plain.sasl.jaas.config"), login.clone())
    };
    let protocols = format!("{LISTENER}:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT");
    let super_users = format!("User:{NODE};User:{CLIENT}");
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let mut settings: Vec<(String, String)> = [
        ("listener.security.protocol.map", protocols.as_str()),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
        ("sasl.mechanism.controller.protocol", "PLAIN"),
        ("authorizer.class.name", authorizer),
        ("super.users", &super_users),
    ]
    .into_iter()
    .map(|(name, value)| (name.to_owned(), value.to_owned()))
    .collect();
    settings.push(login_at("CONTROLLER"));
    if is_broker {
        settings.push(login_at(LISTENER));
    }
    settings
}
