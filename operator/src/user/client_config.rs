//! Selects the listener and CAs for a user's clients. No I/O.

use barnabas_crds::cluster::{HttpApiKind, Listener, ListenerAuthenticationType, ListenerType};
use barnabas_crds::user::{Authentication, AuthenticationType};
use kube::ResourceExt;

use super::step::UserStep;
use crate::connections::ClusterTrust;
use crate::fingerprint;
use crate::reason::Reason;
use crate::view::ClusterView;

/// Connection settings for a user's clients.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ClientConnection {
    /// `bootstrap.servers`.
    pub bootstrap: String,
    /// The CA certificates of all listeners that the user can use, as PEM. Empty if all of them
    /// have a publicly trusted certificate.
    pub ca_bundle: String,
    /// Whether the listener of `bootstrap` has a publicly trusted certificate. Its clients need the
    /// system's trust store, which a configured one would replace.
    pub is_public: bool,
    /// Whether the listener of `bootstrap` has no TLS.
    pub is_plaintext: bool,
    /// The token endpoint of the user's OAuth provider, if its listener specifies one.
    pub token_url: Option<String>,
    /// The HTTP APIs that accept the user's credentials, or need none.
    pub http_apis: Vec<HttpAccess>,
}

/// Connection settings for an HTTP API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HttpAccess {
    pub kind: HttpApiKind,
    pub url: String,
    pub needs_credentials: bool,
    /// Whether the API has TLS with a certificate that is not publicly trusted.
    pub needs_ca: bool,
}

/// The part of a user's authentication that selects its listeners.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LoginMethod<'a> {
    type_: AuthenticationType,
    provider: Option<&'a str>,
}

impl<'a> From<&'a Authentication> for LoginMethod<'a> {
    fn from(authentication: &'a Authentication) -> Self {
        Self { type_: authentication.type_, provider: authentication.provider.as_deref() }
    }
}

impl From<AuthenticationType> for LoginMethod<'_> {
    fn from(type_: AuthenticationType) -> Self {
        Self { type_, provider: None }
    }
}

/// The listeners that accept a user's credentials, the preferred one first.
fn listeners<'a>(cluster: &'a ClusterView, method: LoginMethod<'_>) -> Vec<&'a Listener> {
    let mut all: Vec<&Listener> = cluster.listeners().iter().collect();
    all.retain(|listener| rank(listener, method).is_some());
    all.sort_by_key(|listener| (!listener.has_tls(), rank(listener, method)));
    all
}

/// How well a listener suits a user's credentials, where 0 is best. `None` if it rejects them.
fn rank(listener: &Listener, method: LoginMethod<'_>) -> Option<usize> {
    let type_ = listener.authentication_type()?;
    let is_usable = provider(listener) == method.provider
        && (method.type_ != AuthenticationType::OauthGroup || has_groups(listener));
    accepted_by(method.type_).iter().position(|it| *it == type_).filter(|_| is_usable)
}

/// Whether the listener reads groups from OAuth tokens.
pub(super) fn has_groups(listener: &Listener) -> bool {
    listener.oauth().is_some_and(|oauth| oauth.groups_claim.is_some())
}

fn provider(listener: &Listener) -> Option<&str> {
    listener.oauth().map(|oauth| oauth.provider.as_str())
}

fn accepted_by(type_: AuthenticationType) -> &'static [ListenerAuthenticationType] {
    use ListenerAuthenticationType::{Oauth, ScramSha256, ScramSha512, ServiceAccount, Tls};
    let credential = match type_ {
        AuthenticationType::ScramSha512 => ScramSha512,
        AuthenticationType::ScramSha256 => ScramSha256,
        AuthenticationType::Tls | AuthenticationType::TlsExternal => Tls,
        AuthenticationType::ServiceAccount => ServiceAccount,
        AuthenticationType::Oauth | AuthenticationType::OauthGroup => Oauth,
    };
    credential.accepted_by()
}

/// The listener that a user's Secret points to.
///
/// # Errors
///
/// Fails with the user's next step if no served listener accepts the authentication type.
pub(super) fn listener<'a>(
    cluster: &'a ClusterView,
    method: LoginMethod<'_>,
) -> Result<&'a Listener, Box<UserStep>> {
    listeners(cluster, method).first().copied().ok_or_else(|| {
        if !cluster.may_have_listener(|it| rank(it, method).is_some()) {
            let message = no_listener_message(&cluster.name_any(), method);
            return Box::new(UserStep::stall(Reason::NoListener, message));
        }
        let message = format!(
            "waiting for all brokers of KafkaCluster {} to have a listener for this user: see \
             the cluster's conditions",
            cluster.name_any()
        );
        Box::new(UserStep::Wait { reason: Reason::WaitingForCluster, message })
    })
}

fn no_listener_message(cluster: &str, method: LoginMethod<'_>) -> String {
    if let Some(provider) = method.provider {
        let is_group = method.type_ == AuthenticationType::OauthGroup;
        let claim = if is_group { " and a groupsClaim" } else { "" };
        return format!(
            "no listener of KafkaCluster {cluster} has the OAuth provider {provider}{claim}: add \
             one, or recreate the KafkaUser with the provider of an existing listener"
        );
    }
    let name = accepted_by(method.type_)[0].name();
    format!(
        "no listener of KafkaCluster {cluster} supports this user's authentication type: add one \
         with tls: true and authentication: {{type: {name}}}, or change the user's authentication"
    )
}

/// The bootstrap address and CAs for a user's clients.
///
/// # Errors
///
/// See [`listener`].
pub(super) fn access(
    cluster: &ClusterView,
    trust: &ClusterTrust,
    method: LoginMethod<'_>,
) -> Result<ClientConnection, Box<UserStep>> {
    let preferred = listener(cluster, method)?;
    let is_public =
        |it: &Listener| trust.listeners.get(&it.name).is_some_and(|ca| ca.trim().is_empty());
    let mut private = listeners(cluster, method);
    let mut http_apis = Vec::new();
    for api in cluster.http_apis().iter().filter(|it| it.kind != HttpApiKind::CONSOLE) {
        let Some(listener) = api.listener_in(cluster.listeners()) else { continue };
        let needs_credentials = listener.authentication.is_some();
        if !needs_credentials || private.contains(&listener) {
            let namespace = cluster.namespace().unwrap_or_default();
            let url = api.kind.url(&namespace, &cluster.bootstrap_service(), listener);
            let needs_ca = listener.has_tls() && !is_public(listener);
            http_apis.push(HttpAccess { kind: api.kind, url, needs_credentials, needs_ca });
            private.extend(needs_ca.then_some(listener));
        }
    }
    private.retain(|it| it.has_tls() && !is_public(it));
    let mut ca_bundle = private.first().map_or_default(|it| trust.ca_bundle(&it.name));
    for listener_ca in private.iter().filter_map(|it| trust.listeners.get(&it.name)) {
        if !ca_bundle.contains(listener_ca.as_str()) {
            ca_bundle.push_str(listener_ca);
        }
    }
    let bootstrap = bootstrap(cluster, preferred);
    let token_url = preferred.oauth().and_then(|oauth| oauth.token_url.clone());
    Ok(ClientConnection {
        bootstrap,
        ca_bundle,
        is_public: is_public(preferred),
        is_plaintext: !preferred.has_tls(),
        token_url,
        http_apis,
    })
}

/// Addresses outside of Kubernetes are only known from the status.
fn bootstrap(cluster: &ClusterView, listener: &Listener) -> String {
    let known = cluster.status().into_iter().flat_map(|status| &status.listeners);
    let mut known = known.filter(|_| listener.effective_type() != ListenerType::Internal);
    if let Some(known) = known.find(|known| known.name == listener.name)
        && !known.bootstrap_servers.is_empty()
    {
        return known.bootstrap_servers.clone();
    }
    cluster.bootstrap(listener)
}

/// Returns a fingerprint per login method that changes when user Secrets must be rewritten
/// for a new address or CA.
pub(super) fn config_hashes(
    cluster: &ClusterView,
    trust: &ClusterTrust,
) -> impl Fn(LoginMethod<'_>) -> u64 {
    use AuthenticationType::{
        Oauth, OauthGroup, ScramSha256, ScramSha512, ServiceAccount, Tls, TlsExternal,
    };
    let clients = trust.clients.certificates() + &trust.clients.chains();
    let types = [ScramSha512, ScramSha256, Tls, TlsExternal, ServiceAccount];
    let providers = cluster.listeners().iter().filter_map(provider);
    let providers = providers.flat_map(|name| {
        [Oauth, OauthGroup].map(|type_| LoginMethod { type_, provider: Some(name) })
    });
    let config_hashes = types.into_iter().map(LoginMethod::from).chain(providers).map(|method| {
        let found = access(cluster, trust, method);
        (method, fingerprint::fnv(&format!("{found:?} {clients}")))
    });
    let config_hashes: Vec<_> = config_hashes.collect();
    move |method: LoginMethod<'_>| {
        config_hashes.iter().find(|(known, _)| *known == method).map_or(0, |(_, hash)| *hash)
    }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaCluster;
    use serde_json::json;

    use super::*;

    const SHA_512: &str = "scram-sha-512";

    fn cluster(listeners: &[(i32, &str)]) -> KafkaCluster {
        let listener = |(port, type_): &(i32, &str)| {
            let authentication = json!({"type": type_});
            let name = format!("on-{port}");
            json!({"name": name, "port": port, "tls": true, "authentication": authentication})
        };
        let listeners: Vec<_> = listeners.iter().map(listener).collect();
        let mut cluster = crate::cluster::fixtures::resource();
        cluster.spec.listeners = serde_json::from_value(json!(listeners)).unwrap();
        cluster
    }

    /// The `ca.crt` of the listeners on these ports.
    fn trust(listener_cas: &[(i32, &str)]) -> ClusterTrust {
        let listener_cas =
            listener_cas.iter().map(|(port, ca)| (format!("on-{port}"), (*ca).to_owned()));
        ClusterTrust { listeners: listener_cas.collect(), ..ClusterTrust::default() }
    }

    #[test]
    fn offers_only_http_apis_that_accept_user() {
        let mut cluster = cluster(&[(9093, SHA_512), (9094, "tls"), (9095, "tls")]);
        cluster.spec.listeners[2].authentication = None;
        cluster.spec.schema_registry = Some(Default::default());
        cluster.spec.rest_proxy = serde_json::from_value(json!({"listener": "on-9095"})).unwrap();
        let cluster = cluster.into();
        let offered = |type_: AuthenticationType| {
            let found = access(&cluster, &trust(&[(9095, "A\n")]), type_.into()).unwrap();
            assert_eq!(found.ca_bundle, "A\n");
            found
                .http_apis
                .iter()
                .map(|it| (it.kind.port, it.needs_credentials))
                .collect::<Vec<_>>()
        };
        assert_eq!(offered(AuthenticationType::ScramSha256), [(8081, true), (8082, false)]);
        assert_eq!(offered(AuthenticationType::Tls), [(8082, false)]);
    }

    #[test]
    fn fingerprint_changes_with_listener() {
        let hash = |listeners: &[(i32, &str)], listener_cas: &[(i32, &str)]| {
            config_hashes(&cluster(listeners).into(), &trust(listener_cas))(
                AuthenticationType::ScramSha512.into(),
            )
        };
        let (old, new) = ((9093, SHA_512), (9095, SHA_512));
        assert_eq!(hash(&[old], &[]), hash(&[(9094, "tls"), old, new], &[(9094, "A\n")]));
        assert_ne!(hash(&[old], &[]), hash(&[new], &[]));
        assert_ne!(hash(&[old, new], &[]), hash(&[old, new], &[(9095, "A\n")]));
    }

    #[test]
    fn matches_listener_for_either_scram_mechanism() {
        let port = |listeners: &[(i32, &str)]| {
            listener(&cluster(listeners).into(), AuthenticationType::ScramSha256.into())
                .ok()
                .map(|it| it.port)
        };
        assert_eq!(port(&[(9093, SHA_512)]), Some(9093));
        assert_eq!(port(&[(9093, SHA_512), (9094, "scram-sha-256")]), Some(9094));
        assert_eq!(port(&[(9093, "tls")]), None);
    }

    #[test]
    fn waits_for_requested_listener_instead_of_using_it() {
        let added = "listeners: [{name: a, port: 9094, tls: true, authentication: {type: tls}}]";
        let view = crate::view::tests::edited(&cluster(&[(9093, SHA_512)]), added);
        assert_eq!(listener(&view, AuthenticationType::ScramSha512.into()).unwrap().port, 9093);
        let step = |type_: AuthenticationType| *listener(&view, type_.into()).unwrap_err();
        assert!(matches!(step(AuthenticationType::Tls), UserStep::Wait { .. }));
        assert!(matches!(step(AuthenticationType::ServiceAccount), UserStep::Stall { .. }));
    }

    #[test]
    fn trusts_only_cas_of_usable_listeners() {
        let cluster =
            cluster(&[(9093, SHA_512), (9094, "scram-sha-256"), (9095, SHA_512), (9096, "tls")])
                .into();
        let trusted = |listener_cas: &[(i32, &str)]| {
            let found =
                access(&cluster, &trust(listener_cas), AuthenticationType::ScramSha512.into())
                    .unwrap();
            (found.ca_bundle, found.is_public)
        };
        let listener_cas = [(9094, "B\n"), (9095, "A\n"), (9096, "C\n")];
        assert_eq!(trusted(&listener_cas), ("A\nB\n".to_owned(), false));
        assert_eq!(trusted(&[(9093, "A\n"), (9095, "A\n")]), ("A\n".to_owned(), false));
        assert_eq!(trusted(&[(9093, "\n"), (9095, "A\n")]), ("A\n".to_owned(), true));
        assert_eq!(trusted(&[(9093, "\n"), (9094, "\n"), (9095, "\n")]), (String::new(), true));
    }

    #[test]
    fn selects_oauth_listener_by_provider() {
        let mut cluster = cluster(&[(9093, "oauth"), (9094, "oauth")]);
        for (listener, name) in cluster.spec.listeners.iter_mut().zip(["a", "b"]) {
            let url = format!("https://{name}.example");
            let oauth = json!({
                "provider": name, "issuer": url, "jwksUrl": url, "tokenUrl": url,
                "audience": "kafka", "principalClaim": "sub",
            });
            listener.authentication.as_mut().unwrap().oauth =
                serde_json::from_value(oauth).unwrap();
        }
        let of = |name| LoginMethod { type_: AuthenticationType::Oauth, provider: Some(name) };
        let (cluster, trust) = (cluster.into(), trust(&[]));
        let found = access(&cluster, &trust, of("b")).unwrap();
        assert!(found.bootstrap.ends_with(":9094"));
        assert_eq!(found.token_url.as_deref(), Some("https://b.example"));
        let missing = *access(&cluster, &trust, of("c")).unwrap_err();
        let UserStep::Stall { message, .. } = missing else { panic!("{missing:?}") };
        assert!(message.contains("OAuth provider c"), "{message}");
        let hash = config_hashes(&cluster, &trust);
        assert_ne!(hash(of("a")), hash(of("b")));
    }
}
