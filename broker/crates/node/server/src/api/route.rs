//! A line of the API table.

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

    /// The API whose requests take this route.
    #[must_use]
    pub fn key(&self) -> ApiKey {
        self.key
    }

    /// Versions that are served: all stable ones.
    #[must_use]
    pub fn versions(&self) -> VersionRange {
        served::versions(self.key)
    }

    /// Whether listeners of this role serve it.
    #[must_use]
    pub fn is_served_on(&self, role: ListenerRole) -> bool {
        served::is_served_on(self.key, role)
    }
}

/// `route!(XRequest, module::handle)`: a [`Route`] that decodes `XRequest`, calls the handler and
/// encodes what it returns.
macro_rules! route {
    ($request:ident, $handler:path) => {
        $crate::api::route::Route::new::<barnabas_wire::api::$request>(|mut call| {
            Box::pin(async move {
                let request = call.decode::<barnabas_wire::api::$request>()?;
                let response = $handler(&call.node, &call.context, request).await;
                Ok(call.encode::<barnabas_wire::api::$request, _>(response)?)
            })
        })
    };
}
pub(super) use route;

/// As `route!`, for what the active controller decides: a broker forwards it.
macro_rules! forwarded {
    ($request:ident, $handler:path) => {
        $crate::api::route::Route::new::<barnabas_wire::api::$request>(|mut call| {
            Box::pin(async move {
                let request = call.decode::<barnabas_wire::api::$request>()?;
                let (node, context) = (&call.node, &call.context);
                let forwarded =
                    $crate::api::forward::forward(node, context, request, |node, ctx, request| {
                        Box::pin($handler(node, ctx, request))
                    });
                let response = forwarded.await;
                Ok(call.encode::<barnabas_wire::api::$request, _>(response)?)
            })
        })
    };
}
pub(super) use forwarded;
