//! AlterClientQuotas: sets and removes quotas of users, client ids and addresses (KIP-546).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, EntryData, ResponseEntryData,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::refused::{Refused, no_controller};

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AlterClientQuotasRequest,
) -> AlterClientQuotasResponse {
    if !ctx.allows(Operation::AlterConfigs, Resource::Cluster) {
        let code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        return refusal(request.entries, &Refused::new(code, "altering quotas is not allowed"));
    }
    let entries = request.entries.clone();
    let answer = ctx.controller().ask(request).await;
    answer.unwrap_or_else(|_| refusal(entries, &no_controller()))
}

fn refusal(entries: Vec<EntryData>, refused: &Refused) -> AlterClientQuotasResponse {
    let refused = |entry: EntryData| ResponseEntryData {
        error_code: refused.code,
        error_message: Some(refused.message.clone()),
        entity: entry.entity,
    };
    let entries = entries.into_iter().map(refused).collect();
    AlterClientQuotasResponse { throttle_time_ms: 0, entries }
}
