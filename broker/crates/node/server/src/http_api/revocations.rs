//! Keeps console sign-outs in the metadata log.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_http_api::{Revocations, SessionRef};
use barnabas_metadata::image::{Image, SignOut};
use barnabas_metadata::reserved::SIGN_OUTS_RESOURCE;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use futures::future::BoxFuture;

use crate::controller_link::{ControllerHandle, ControllerUnavailable};
use crate::http::Health;

const TIMEOUT: Duration = Duration::from_secs(10);
/// `AlterConfigOp.OpType.SET`.
const SET: i8 = 0;

#[derive(Debug)]
pub(super) struct StoredRevocations {
    pub image: Arc<ArcSwap<Image>>,
    pub controller: ControllerHandle,
    pub health: Arc<Health>,
}

impl Revocations for StoredRevocations {
    /// A broker stays ready during a controller outage, in which nothing is committed.
    fn staleness(&self) -> Option<&'static str> {
        (!self.health.is_ready()).then(|| self.health.description())
    }

    fn is_revoked(&self, session: &SessionRef) -> bool {
        self.image.load().sign_outs.has_ended(&sign_out(session))
    }

    fn revoke<'a>(&'a self, session: &'a SessionRef) -> BoxFuture<'a, Result<(), String>> {
        let (name, value) = (session.user.clone(), Some(sign_out(session).value()));
        let resources = vec![AlterConfigsResource {
            resource_type: SIGN_OUTS_RESOURCE,
            resource_name: String::new(),
            configs: vec![AlterableConfig { name, config_operation: SET, value }],
        }];
        let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
        Box::pin(async move {
            let response = tokio::time::timeout(TIMEOUT, self.controller.call(request)).await;
            let result = response.ok().and_then(Result::ok).and_then(|mut it| it.responses.pop());
            let Some(result) = result else { return Err(ControllerUnavailable.to_string()) };
            match result.error_code {
                ErrorCode::NONE => Ok(()),
                ErrorCode::INVALID_REQUEST => {
                    Err("the active controller cannot store sign-outs: upgrade it".to_owned())
                }
                code => Err(result.error_message.unwrap_or_else(|| code.to_string())),
            }
        })
    }
}

fn sign_out(session: &SessionRef) -> SignOut<'_> {
    let SessionRef { user, id, issued_ms, expires_ms } = session;
    SignOut { user, id, issued_ms: *issued_ms, expires_ms: *expires_ms }
}
