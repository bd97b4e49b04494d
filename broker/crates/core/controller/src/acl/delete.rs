//! DeleteAcls.

use std::collections::BTreeSet;

use barnabas_metadata::image::AclFilter;
use barnabas_metadata::record::{
    AccessControlEntryRecord, MetadataRecord, RemoveAccessControlEntryRecord,
};
use barnabas_wire::api::delete_acls::{
    DeleteAclsFilter, DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest,
    DeleteAclsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::{ApiError, Controller, ControllerResult, RECORDS_PER_OPERATION_MAX};

/// Maximum number of entries scanned per request. The scan blocks other requests.
const SCANNED_MAX: usize = 5_000_000;

impl Controller {
    /// Deletes the matching ACLs. An oversized request is rejected entirely, because a partial
    /// deletion is easy to miss.
    pub(crate) fn delete_acls(
        &self,
        request: &DeleteAclsRequest,
    ) -> ControllerResult<DeleteAclsResponse> {
        let mut removed = BTreeSet::new();
        let (mut scanned, mut matches) = (0, 0);
        let mut filter_results = Vec::with_capacity(request.filters.len());
        for filter in &request.filters {
            let filter = acl_filter(filter);
            if let Some(field) = filter.unknown_field() {
                let message = format!("the filter has an unknown {field}");
                filter_results
                    .push(error_result(ApiError::new(ErrorCode::INVALID_REQUEST, message)));
                continue;
            }
            let mut result = DeleteAclsFilterResult::default();
            for entry in self.state.acls.candidates(&filter) {
                scanned += 1;
                if filter.matches(entry) {
                    matches += 1;
                    removed.insert(entry.id.0);
                    result.matching_acls.push(matching_acl(entry));
                }
                if let Err(error) = check_size(scanned, matches) {
                    let results = vec![error_result(error); request.filters.len()];
                    return ControllerResult::new(Vec::new(), response(results));
                }
            }
            filter_results.push(result);
        }
        let records = removed
            .into_iter()
            .map(|id| MetadataRecord::from(RemoveAccessControlEntryRecord { id: Uuid(id) }));
        ControllerResult::new(records.collect(), response(filter_results))
    }
}

/// Converts a request filter to an [`AclFilter`].
pub fn acl_filter(filter: &DeleteAclsFilter) -> AclFilter {
    AclFilter {
        resource_type: filter.resource_type_filter,
        resource_name: filter.resource_name_filter.clone(),
        pattern_type: filter.pattern_type_filter,
        principal: filter.principal_filter.clone(),
        host: filter.host_filter.clone(),
        operation: filter.operation,
        permission_type: filter.permission_type,
    }
}

/// Converts a matched entry to its response form.
pub fn matching_acl(entry: &AccessControlEntryRecord) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_code: ErrorCode::NONE,
        error_message: None,
        resource_type: entry.resource_type,
        resource_name: entry.resource_name.clone(),
        pattern_type: entry.pattern_type,
        principal: entry.principal.clone(),
        host: entry.host.clone(),
        operation: entry.operation,
        permission_type: entry.permission_type,
    }
}

fn check_size(scanned: usize, matches: usize) -> Result<(), ApiError> {
    let message = if matches > RECORDS_PER_OPERATION_MAX {
        format!(
            "a request can delete at most {RECORDS_PER_OPERATION_MAX} ACLs: use narrower filters"
        )
    } else if scanned > SCANNED_MAX {
        "the filters scan too many ACLs: specify resource names or send fewer filters".to_owned()
    } else {
        return Ok(());
    };
    Err(ApiError::new(ErrorCode::INVALID_REQUEST, message))
}

fn response(filter_results: Vec<DeleteAclsFilterResult>) -> DeleteAclsResponse {
    DeleteAclsResponse { throttle_time_ms: 0, filter_results }
}

fn error_result(error: ApiError) -> DeleteAclsFilterResult {
    let ApiError { code, message } = error;
    DeleteAclsFilterResult { error_code: code, error_message: Some(message), matching_acls: vec![] }
}
