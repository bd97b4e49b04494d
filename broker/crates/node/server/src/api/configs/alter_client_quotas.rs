//! AlterClientQuotas: sets and removes quotas of users, client ids and addresses (KIP-546).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, EntryData, ResponseEntryData,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AlterClientQuotasRequest,
) -> AlterClientQuotasResponse {
    if !ctx.allows(Operation::AlterConfigs, Resource::Cluster) {
        let code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        return error_response(
            request.entries,
            &ResourceError::new(code, "altering quotas is not allowed"),
        );
    }
    let entries = request.entries.clone();
    let response = ctx.controller().call(request).await;
    response.unwrap_or_else(|_| error_response(entries, &no_controller()))
}

fn error_response(entries: Vec<EntryData>, rejected: &ResourceError) -> AlterClientQuotasResponse {
    let rejected = |entry: EntryData| ResponseEntryData {
        error_code: rejected.code,
        error_message: Some(rejected.message.clone()),
        entity: entry.entity,
    };
    let entries = entries.into_iter().map(rejected).collect();
    AlterClientQuotasResponse { throttle_time_ms: 0, entries }
}
