//! ListTransactions: the transactional ids that this broker coordinates.

use barnabas_groups::{PatternError, TopicPattern};
use barnabas_runtime::machine;
use barnabas_transactions::State;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_transactions::{
    ListTransactionsRequest, ListTransactionsResponse, TransactionState,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// States that Apache Kafka knows, and that no transactional id is in for longer than a moment.
const FLEETING: [&str; 2] = ["Dead", "PrepareEpochFence"];
/// The largest program that a pattern may become, bytes: it can name about 100 UUIDs.
const PROGRAM_MAX_BYTES: usize = 256 * 1024;
/// Bytes of ids that are looked at before others have their turn: the worst pattern takes
/// milliseconds for a hundred. Others do not wait for an id that is longer.
const BYTES_AT_ONCE: usize = 600;

/// Serves the API.
pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ListTransactionsRequest,
) -> ListTransactionsResponse {
    let refused = |error_code| ListTransactionsResponse { error_code, ..Default::default() };
    let pattern = request.transactional_id_pattern.as_deref().filter(|it| !it.is_empty());
    let pattern = pattern.map(compile).transpose();
    let Ok(pattern) = pattern else { return refused(ErrorCode::INVALID_REGULAR_EXPRESSION) };
    let listed = match coordinators.transactions.list(&cluster.image.load(), &request) {
        Ok(listed) => listed,
        Err(error_code) => return refused(error_code),
    };
    // Brokers have to know of all, or they would end transactions that are still open.
    let is_broker = ctx.shows(Operation::ClusterAction, Resource::Cluster);
    let ListTransactionsResponse { transaction_states, coverage, .. } = listed;
    let transaction_states = visible(ctx, is_broker, pattern.as_ref(), transaction_states).await;
    let mut unknown_state_filters = request.state_filters;
    unknown_state_filters
        .retain(|name| State::from_name(name).is_none() && !FLEETING.contains(&name.as_str()));
    ListTransactionsResponse {
        unknown_state_filters,
        transaction_states,
        // A list that ACLs have filtered proves nothing.
        coverage: if is_broker { coverage } else { Vec::new() },
        ..ListTransactionsResponse::default()
    }
}

/// Those that the client may see and asks for.
async fn visible(
    ctx: &RequestContext,
    is_broker: bool,
    pattern: Option<&TopicPattern>,
    listed: Vec<TransactionState>,
) -> Vec<TransactionState> {
    let is_visible = |id: &str| {
        (is_broker || ctx.shows(Operation::Describe, Resource::TransactionalId(id)))
            && pattern.is_none_or(|pattern| pattern.matches(id))
    };
    let (mut visible, mut bytes) = (Vec::new(), 0);
    for found in listed {
        let id = found.transactional_id.as_str();
        bytes += id.len();
        let is_long = id.len() > BYTES_AT_ONCE;
        let is_wanted =
            if is_long { machine::wait_for_disk(|| is_visible(id)) } else { is_visible(id) };
        if is_wanted {
            visible.push(found);
        }
        if bytes >= BYTES_AT_ONCE {
            bytes = 0;
            tokio::task::yield_now().await;
        }
    }
    visible
}

/// Reads a pattern for whole ids, as those for names of topics. Ids may have characters beyond
/// ASCII. Where these make a pattern too large, each byte counts as a character.
fn compile(text: &str) -> Result<TopicPattern, PatternError> {
    // Classes in upper and lower case of all languages take milliseconds.
    machine::wait_for_disk(|| TopicPattern::unicode(text, PROGRAM_MAX_BYTES))
        .or_else(|_| TopicPattern::sized(text, PROGRAM_MAX_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(pattern: &str, id: &str) -> bool {
        compile(pattern).unwrap().matches(id)
    }

    #[test]
    fn a_pattern_matches_whole_ids_in_any_language() {
        assert!(matches("orders-.*", "orders-7") && !matches("orders", "orders-7"));
        assert!(matches("caf.-[äö]", "café-ö") && !matches("caf.", "café-ö"));
        assert!(matches(r"\Qa.b\E.", "a.bé") && !matches(r"\Qa.b\E.", "axbé"));
    }

    #[test]
    fn a_pattern_with_many_classes_is_not_too_large() {
        let pattern = r"\w+-\w+-\w+-\w+";
        assert!(matches(pattern, "app-0_1-eu-7") && !matches(pattern, "app-0_1"));
    }

    #[test]
    fn a_pattern_can_name_many_ids() {
        let id = |number: u32| format!("{number:08x}-0000-4000-8000-{number:012x}");
        let ids: Vec<_> = (0..80).map(id).collect();
        let pattern = compile(&ids.join("|")).unwrap();
        assert!(ids.iter().all(|id| pattern.matches(id)) && !pattern.matches(&id(80)));
    }

    #[test]
    fn in_a_long_pattern_each_byte_is_a_character() {
        let long = |pattern: &str| format!("{pattern}|{}", "a".repeat(300));
        assert!(matches("caf.", "café") && !matches(&long("caf."), "café"));
        assert!(matches(&long("caf.*|thé"), "café") && matches(&long("caf.*|thé"), "thé"));
    }

    #[test]
    fn what_is_no_pattern_or_too_large_is_refused() {
        for text in ["(", "a)|(b", "(a{1000}){1000}"] {
            assert_eq!(compile(text).unwrap_err(), PatternError, "{text}");
        }
    }
}
