//! Entries of the routing table.

use barnabas_net::{ListenerRole, Pending};
use barnabas_wire::{ApiKey, Request, VersionRange};

use super::call::Call;
use super::served;

/// An API and the handler that serves it.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    pub(super) key: ApiKey,
    pub(super) call: fn(Call) -> Pending,
}

impl Route {
    pub(super) const fn new<R: Request>(call: fn(Call) -> Pending) -> Self {
        Self { key: R::KEY, call }
    }

    /// The route's API key.
    #[must_use]
    pub fn key(&self) -> ApiKey {
        self.key
    }

    /// Versions that are served: all stable ones.
    #[must_use]
    pub fn versions(&self) -> VersionRange {
        served::versions(self.key)
    }

    /// Whether listeners of this role serve the API.
    #[must_use]
    pub fn is_served_on(&self, role: ListenerRole) -> bool {
        served::is_served_on(self.key, role)
    }
}

/// Borrows a field of [`Node`](crate::Node), or the whole node for `node`.
macro_rules! component {
    ($ctx:ident, node) => {
        $ctx.node()
    };
    ($ctx:ident, $field:ident) => {
        &$ctx.node().$field
    };
}
pub(super) use component;

/// Decodes the request of a call, or returns its rejection.
macro_rules! admit {
    ($call:ident, $request:ident) => {
        match $call.admit::<barnabas_wire::api::$request>().await {
            Ok(request) => request,
            Err(error) => return Ok($call.reject::<barnabas_wire::api::$request>(error)?),
        }
    };
}
pub(super) use admit;

/// `route!(XRequest, module::handle, cluster, replicas)`: a [`Route`] that decodes `XRequest`,
/// calls `handle(&node.cluster, &node.replicas, ctx, request)` and encodes the response. For a
/// long poll, `; field` names the request's wait time.
macro_rules! route {
    ($request:ident, $handler:path $(, $component:ident)* $(; $wait:ident)?) => {
        $crate::api::route::Route::new::<barnabas_wire::api::$request>(|mut call| {
            Box::pin(async move {
                let request = $crate::api::route::admit!(call, $request);
                $(
                    let $wait = call.limit_wait(request.$wait);
                    let request = barnabas_wire::api::$request { $wait, ..request };
                )?
                let ctx = &call.context;
                let response = $handler($(component!(ctx, $component),)* ctx, request).await;
                Ok(call.encode::<barnabas_wire::api::$request, _>(response)?)
            })
        })
    };
}
pub(super) use route;

/// Like `route!`, for APIs that brokers forward to the active controller.
macro_rules! forwarded {
    ($request:ident, $handler:path $(, $component:ident)*) => {
        $crate::api::route::Route::new::<barnabas_wire::api::$request>(|mut call| {
            Box::pin(async move {
                let request = $crate::api::route::admit!(call, $request);
                let forwarded = $crate::api::forward::forward(&call.context, request, |ctx, it| {
                    Box::pin($handler($(component!(ctx, $component),)* ctx, it))
                });
                let response = forwarded.await;
                Ok(call.encode::<barnabas_wire::api::$request, _>(response)?)
            })
        })
    };
}
pub(super) use forwarded;
