//! ListTransactions: the transactional ids that this broker coordinates.

use std::collections::BTreeSet;

use barnabas_groups::{PatternError, TopicPattern};
use barnabas_runtime::cpu::THREAD_MEMORY_BYTES;
use barnabas_transactions::State;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_transactions::{
    ListTransactionsRequest, ListTransactionsResponse, TransactionState,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::patterns::matching;
use crate::node::{ClusterState, Coordinators};

/// Transient states that Apache Kafka accepts in filters.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];
/// Maximum compiled regex size, enough for about 100 UUIDs.
const PROGRAM_MAX_BYTES: usize = 256 * 1024;
/// Ids authorized between yields.
const IDS_PER_YIELD: usize = 256;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ListTransactionsRequest,
) -> ListTransactionsResponse {
    let error_response = |error_code| ListTransactionsResponse { error_code, ..Default::default() };
    let pattern = match request.transactional_id_pattern.clone().filter(|it| !it.is_empty()) {
        None => None,
        // Case-insensitive Unicode classes take milliseconds to compile.
        Some(text) => match ctx.compute(THREAD_MEMORY_BYTES, move || compile(&text)).await {
            Ok(Ok(pattern)) => Some(pattern),
            Ok(Err(_)) => return error_response(ErrorCode::INVALID_REGULAR_EXPRESSION),
            Err(_) => return error_response(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        },
    };
    let listed = match coordinators.transactions.list(&cluster.image.load(), &request) {
        Ok(listed) => listed,
        Err(error_code) => return error_response(error_code),
    };
    // Brokers need the unfiltered list, or they would end transactions that are still open.
    let is_broker = ctx.allows_unaudited(Operation::ClusterAction, Resource::Cluster);
    let ListTransactionsResponse { transaction_states, coverage, .. } = listed;
    let transaction_states = match visible(ctx, is_broker, pattern, transaction_states).await {
        Ok(states) => states,
        Err(error_code) => return error_response(error_code),
    };
    let mut unknown_state_filters = request.state_filters;
    unknown_state_filters.retain(|name| {
        State::from_name(name).is_none() && !TRANSIENT_STATES.contains(&name.as_str())
    });
    ListTransactionsResponse {
        unknown_state_filters,
        transaction_states,
        // A list filtered by ACLs cannot claim to be complete.
        coverage: if is_broker { coverage } else { Vec::new() },
        ..ListTransactionsResponse::default()
    }
}

/// Keeps the transactions that are authorized and match the pattern.
async fn visible(
    ctx: &RequestContext,
    is_broker: bool,
    pattern: Option<TopicPattern>,
    listed: Vec<TransactionState>,
) -> Result<Vec<TransactionState>, ErrorCode> {
    let mut visible = Vec::new();
    for (index, found) in listed.into_iter().enumerate() {
        let resource = Resource::TransactionalId(&found.transactional_id);
        if is_broker || ctx.allows_unaudited(Operation::Describe, resource) {
            visible.push(found);
        }
        if index % IDS_PER_YIELD == IDS_PER_YIELD - 1 {
            tokio::task::yield_now().await;
        }
    }
    if let Some(pattern) = pattern {
        let ids = visible.iter().map(|it| it.transactional_id.clone()).collect();
        let ids: BTreeSet<String> = matching(ctx, pattern, ids).await?.into_iter().collect();
        visible.retain(|it| ids.contains(&it.transactional_id));
    }
    Ok(visible)
}

/// Compiles an anchored pattern, as for topic names. Ids may be non-ASCII, so Unicode mode is tried
/// first, falling back to bytes if the result is too large.
fn compile(text: &str) -> Result<TopicPattern, PatternError> {
    TopicPattern::unicode(text, PROGRAM_MAX_BYTES)
        .or_else(|_| TopicPattern::with_size_limit(text, PROGRAM_MAX_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(pattern: &str, id: &str) -> bool {
        compile(pattern).unwrap().matches(id)
    }

    #[test]
    fn matches_whole_unicode_ids() {
        assert!(matches("orders-.*", "orders-7") && !matches("orders", "orders-7"));
        assert!(matches("caf.-[äö]", "café-ö") && !matches("caf.", "café-ö"));
        assert!(matches(r"\Qa.b\E.", "a.bé") && !matches(r"\Qa.b\E.", "axbé"));
    }

    #[test]
    fn accepts_many_character_classes() {
        let pattern = r"\w+-\w+-\w+-\w+";
        assert!(matches(pattern, "app-0_1-eu-7") && !matches(pattern, "app-0_1"));
    }

    #[test]
    fn accepts_many_alternatives() {
        let id = |number: u32| format!("{number:08x}-0000-4000-8000-{number:012x}");
        let ids: Vec<_> = (0..80).map(id).collect();
        let pattern = compile(&ids.join("|")).unwrap();
        assert!(ids.iter().all(|id| pattern.matches(id)) && !pattern.matches(&id(80)));
    }

    #[test]
    fn long_pattern_falls_back_to_byte_matching() {
        let long = |pattern: &str| format!("{pattern}|{}", "a".repeat(300));
        assert!(matches("caf.", "café") && !matches(&long("caf."), "café"));
        assert!(matches(&long("caf.*|thé"), "café") && matches(&long("caf.*|thé"), "thé"));
    }

    #[test]
    fn rejects_invalid_or_oversized_patterns() {
        for text in ["(", "a)|(b", "(a{1000}){1000}"] {
            assert_eq!(compile(text).unwrap_err(), PatternError, "{text}");
        }
    }
}
