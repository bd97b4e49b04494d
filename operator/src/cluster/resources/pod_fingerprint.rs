//! The fingerprint of the user's settings for a pool's pods. No I/O.
//!
//! A changed fingerprint restarts the pods, so the hashed text must be stable across releases.
//! Names are literals, except within Kubernetes' own types. New fields must be omitted when unset.

use barnabas_crds::cluster::{
    AnonymousAccess, Listener, ListenerAuthentication, ListenerAuthenticationType, ListenerType,
    PodMetadata, PodTemplate, Resources,
};
use serde_json::{Value, json};

use super::http_apis;
use crate::cluster::spec::Pool;
use crate::cluster::target::{Target, defaults};
use crate::fingerprint;

/// Hashes the settings that affect the pods, except for the image, which is compared directly.
/// `topology_key` is `None` if the pods do not use it.
pub(super) fn compute(target: &Target, pool: &Pool, topology_key: Option<&str>) -> String {
    let listeners: Value = if pool.has_client_listeners() {
        target.listeners.iter().map(listener).collect()
    } else {
        // Controllers authorize forwarded requests, so the authorizer and its super users matter.
        let access = [target.has_users(), target.open_listeners().next().is_some()];
        json!(target.authorization.is_none().then_some(access))
    };
    let cluster_settings = (
        target.image_pull_policy.as_str(),
        &target.image_pull_secrets,
        listeners,
        defaults::for_file(target, pool),
        topology_key,
    );
    let Resources { requests, limits } = &pool.resources;
    let resources =
        object([("requests", non_empty(json!(requests))), ("limits", non_empty(json!(limits)))]);
    let pool_settings = (resources, &pool.rack, template(&pool.template));
    let mut text = json!([cluster_settings, pool_settings]).to_string();
    text.extend((pool.has_client_listeners() && target.needs_tls()).then_some("Closed"));
    for (api, _) in http_apis::of_pool(target, pool) {
        text.push_str(&json!([api.kind.port, api.listener, api.takeover]).to_string());
        text.extend(api.console.as_ref().map(|console| json!(console).to_string()));
    }
    text.extend(target.console_urls().filter(|_| pool.broker));
    // This JSON is persisted, so its names are stable.
    text.extend(target.bucket.as_ref().map(|settings| json!(settings).to_string()));
    text.extend((!pool.config.is_empty()).then(|| json!(pool.config).to_string()));
    text.extend((target.runs_links && pool.broker).then_some("links"));
    text.extend(target.pods_anonymous_access().map(AnonymousAccess::name));
    text.extend(target.authorization.as_ref().map(|it| json!(it).to_string()));
    fingerprint::compute(&text)
}

/// Routing, Service settings, network policies and the names of Secrets do not affect the pods.
fn listener(listener: &Listener) -> Value {
    let Listener {
        name,
        port,
        tls,
        allow_plaintext: _,
        certificate,
        authentication,
        type_,
        host,
        advertised_host,
        advertised_port,
        annotations: _,
        labels: _,
        load_balancer_class: _,
        bootstrap: _,
        gateway: _,
        ingress_class: _,
        network_policy: _,
    } = listener;
    let type_ = type_.map(|type_| match type_ {
        ListenerType::Internal => "internal",
        ListenerType::NodePort => "nodePort",
        ListenerType::LoadBalancer => "loadBalancer",
        ListenerType::Sni => "sni",
    });
    object([
        ("name", json!(name)),
        ("port", json!(port)),
        ("tls", json!(tls)),
        ("certificate", json!(certificate.as_ref().map(|_| ""))),
        ("authentication", json!(authentication.as_ref().map(listener_authentication))),
        ("type", json!(type_)),
        ("host", json!(host)),
        ("advertisedHost", json!(advertised_host)),
        ("advertisedPort", json!(advertised_port)),
    ])
}

fn listener_authentication(authentication: &ListenerAuthentication) -> Value {
    let type_ = match authentication.type_ {
        ListenerAuthenticationType::ScramSha512 => "scram-sha-512",
        ListenerAuthenticationType::ScramSha256 => "scram-sha-256",
        ListenerAuthenticationType::Tls => "tls",
        ListenerAuthenticationType::ServiceAccount => "service-account",
        ListenerAuthenticationType::Oauth => "oauth",
    };
    let client_ca = authentication.authority.as_ref().map(|_| "");
    let oauth = authentication.oauth.as_ref().map(|it| {
        let has_ca = it.ca_secret_name.is_some();
        json!([it.provider, it.issuer, it.jwks_url, it.audience, it.principal_claim, has_ca])
    });
    let groups_claim = authentication.oauth.as_ref().and_then(|it| it.groups_claim.as_ref());
    let checks_type = authentication.oauth.as_ref().and_then(|it| it.check_access_token_type);
    object([
        ("type", json!(type_)),
        ("authority", json!(client_ca)),
        ("oauth", json!(oauth)),
        ("groupsClaim", json!(groups_claim)),
        ("checkAccessTokenType", json!(checks_type.filter(|is_on| *is_on))),
    ])
}

fn template(template: &PodTemplate) -> Value {
    let PodTemplate {
        metadata,
        node_selector,
        tolerations,
        affinity,
        topology_spread_constraints,
        priority_class_name,
        termination_grace_period_seconds,
        extensions,
    } = template;
    let metadata = metadata.as_ref().map(|PodMetadata { labels, annotations }| {
        object([
            ("labels", non_empty(json!(labels))),
            ("annotations", non_empty(json!(annotations))),
        ])
    });
    object([
        ("metadata", json!(metadata)),
        ("nodeSelector", non_empty(json!(node_selector))),
        ("tolerations", non_empty(json!(tolerations))),
        ("affinity", json!(affinity)),
        ("topologySpreadConstraints", non_empty(json!(topology_spread_constraints))),
        ("priorityClassName", json!(priority_class_name)),
        ("terminationGracePeriodSeconds", json!(termination_grace_period_seconds)),
        ("extensions", non_empty(json!(extensions))),
    ])
}

/// Builds a JSON object from the fields that are not null.
fn object<const N: usize>(fields: [(&str, Value); N]) -> Value {
    fields.into_iter().filter(|(_, value)| !value.is_null()).collect()
}

/// Maps an empty array or object to null.
fn non_empty(value: Value) -> Value {
    if value == json!([]) || value == json!({}) { Value::Null } else { value }
}
