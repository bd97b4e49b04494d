//! The table of API routes.

use serde::Serialize;

use crate::backend::Action;

/// Every route of the API.
pub const ROUTES: &[Route] = &[
    get("/api/routes", Handler::Routes),
    get("/api/features", Handler::Features),
    get("/api/cluster", Handler::Cluster),
    get("/api/partitions", Handler::SelectedPartitions),
    get("/api/brokers/{broker}/configs", Handler::BrokerConfigs),
    get("/api/topics/{topic}/partitions", Handler::Partitions),
    get("/api/topics/{topic}/configs", Handler::TopicConfigs),
    get("/api/topics/{topic}/access", Handler::TopicAccess),
    get("/api/topics/{topic}/records", Handler::Records),
    get("/api/topics/{topic}/record", Handler::Record),
    Route { method: "POST", ..get("/api/topics/{topic}/scan", Handler::Scan) },
    get("/api/group", Handler::Group),
    get("/api/offsets", Handler::Offsets),
    get("/api/members", Handler::Members),
    get("/api/subjects", Handler::Subjects),
    get("/api/subject", Handler::Subject),
    get("/api/acls", Handler::Acls),
    get("/api/connections", Handler::Connections),
    get("/api/tenants", Handler::Tenants),
    get("/api/links", Handler::Links),
    get("/api/backups", Handler::Backups),
    get("/api/connect", Handler::Connect),
    action("/api/actions/produce/preview", Action::Produce, Handler::PreviewProduce),
    action("/api/actions/produce", Action::Produce, Handler::Produce),
    action("/api/actions/resend/preview", Action::Resend, Handler::PreviewResend),
    action("/api/actions/resend", Action::Resend, Handler::Resend),
    action("/api/actions/reset-offsets/preview", Action::ResetOffsets, Handler::PreviewReset),
    action("/api/actions/reset-offsets", Action::ResetOffsets, Handler::Reset),
    action("/api/actions/create-topic", Action::CreateTopic, Handler::CreateTopic),
];

/// An entry of [`ROUTES`].
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Route {
    /// `GET` or `POST`.
    pub method: &'static str,
    /// Unique. At most one segment is a placeholder in braces.
    pub path: &'static str,
    /// The action that must be enabled.
    pub action: Option<Action>,
    #[serde(skip)]
    pub(crate) handler: Handler,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Handler {
    Routes,
    Features,
    Cluster,
    SelectedPartitions,
    BrokerConfigs,
    Partitions,
    TopicConfigs,
    TopicAccess,
    Records,
    Record,
    Scan,
    Group,
    Offsets,
    Members,
    Subjects,
    Subject,
    Acls,
    Connections,
    Tenants,
    Links,
    Backups,
    Connect,
    PreviewProduce,
    Produce,
    PreviewResend,
    Resend,
    PreviewReset,
    Reset,
    CreateTopic,
}

/// Returns the route of a path, and the value of its placeholder or an empty string.
pub(crate) fn find(path: &str) -> Option<(&'static Route, &str)> {
    ROUTES.iter().find_map(|route| {
        let Some((prefix, rest)) = route.path.split_once('{') else {
            return (route.path == path).then_some((route, ""));
        };
        let value = path.strip_prefix(prefix)?.strip_suffix(rest.split_once('}')?.1)?;
        (!value.is_empty() && !value.contains('/')).then_some((route, value))
    })
}

const fn get(path: &'static str, handler: Handler) -> Route {
    Route { method: "GET", path, action: None, handler }
}

const fn action(path: &'static str, action: Action, handler: Handler) -> Route {
    Route { method: "POST", path, action: Some(action), handler }
}
