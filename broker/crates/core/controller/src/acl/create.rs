//! CreateAcls.

use barnabas_metadata::record::{AccessControlEntryRecord, MetadataRecord};
use barnabas_security::acl::{AclOperation, Host, PatternType, Permission, is_range};
use barnabas_security::{Resource, ResourceType, oauth_group};
use barnabas_wire::api::create_acls::{
    AclCreation, AclCreationResult, CreateAclsRequest, CreateAclsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};
use rand::Rng;

use crate::record_budget::BYTES_PER_OPERATION_MAX;
use crate::{ApiError, Controller, ControllerResult, RECORDS_PER_OPERATION_MAX};

/// Size of an entry in a batch, excluding its strings, in bytes.
const ENTRY_OVERHEAD: usize = 40;

impl Controller {
    /// Creates the valid ACLs. An existing entry is reported as created.
    pub(crate) fn create_acls(
        &mut self,
        request: &CreateAclsRequest,
    ) -> ControllerResult<CreateAclsResponse> {
        let check_all = |acl: &AclCreation| check(acl).and_then(|()| self.check_host(&acl.host));
        let checked: Vec<_> = request.creations.iter().map(check_all).collect();
        let valid = request.creations.iter().zip(&checked).filter(|(_, checked)| checked.is_ok());
        let mut new: Vec<_> = valid
            .map(|(creation, _)| entry(creation))
            .filter(|entry| !self.state.acls.contains(entry))
            .collect();
        new.sort_unstable_by(|a, b| a.content().cmp(&b.content()));
        new.dedup_by(|a, b| a.content() == b.content());
        let fits = check_size(&new);
        let results = checked.into_iter().map(|checked| match checked.and(fits.clone()) {
            Ok(()) => AclCreationResult::default(),
            Err(ApiError { code, message }) => {
                AclCreationResult { error_code: code, error_message: Some(message) }
            }
        });
        let response = CreateAclsResponse { throttle_time_ms: 0, results: results.collect() };
        if fits.is_err() {
            return ControllerResult::new(Vec::new(), response);
        }
        let with_id = |entry| AccessControlEntryRecord { id: self.new_acl_id(), ..entry };
        let records = new.into_iter().map(with_id).map(MetadataRecord::from).collect();
        ControllerResult::new(records, response)
    }

    /// As in Apache Kafka, a host name is accepted although it never matches.
    fn check_host(&self, host: &str) -> Result<(), ApiError> {
        let version = self.metadata_version();
        if is_range(host) && !version.supports_cidr_acls() {
            let message = format!(
                "a CIDR range requires metadata.version 4.4-IV1 or later: raise it from {version}"
            );
            return Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, message));
        }
        let message = if host.is_empty() {
            "the host is empty: use * to match all hosts"
        } else if is_range(host) && Host::parse(host).is_none() {
            "the host is not a valid CIDR range: write it like 10.0.0.0/8 or 2001:db8::/32"
        } else {
            return Ok(());
        };
        Err(ApiError::new(ErrorCode::INVALID_REQUEST, message.to_owned()))
    }

    fn new_acl_id(&mut self) -> Uuid {
        loop {
            let mut bytes = [0; 16];
            self.random.fill_bytes(&mut bytes);
            if let Some(id) = Uuid::from_random(bytes)
                && self.state.acls.get(id).is_none()
            {
                return id;
            }
        }
    }
}

fn entry(creation: &AclCreation) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id: Uuid::ZERO,
        resource_type: creation.resource_type,
        resource_name: creation.resource_name.clone(),
        pattern_type: creation.resource_pattern_type,
        principal: creation.principal.clone(),
        host: creation.host.clone(),
        operation: creation.operation,
        permission_type: creation.permission_type,
    }
}

/// Validates an ACL as Kafka does, except for OAuth groups. Unknown principals are accepted.
fn check(creation: &AclCreation) -> Result<(), ApiError> {
    let AclCreation { resource_type, resource_pattern_type, operation, permission_type, .. } =
        *creation;
    let (name, principal) = (&*creation.resource_name, &creation.principal);
    let cluster = ResourceType::from_code(resource_type) == Some(ResourceType::Cluster);
    let message = if cluster && name != Resource::CLUSTER_NAME {
        format!("the cluster resource name must be {}, not {name}", Resource::CLUSTER_NAME)
    } else if name.is_empty() {
        "the resource name is empty: use * to match all resources".to_owned()
    } else if ResourceType::from_code(resource_type).is_none() {
        format!("unknown resource type {resource_type}")
    } else if PatternType::from_code(resource_pattern_type).is_none() {
        format!("the pattern type is {resource_pattern_type}: expected 3 (literal) or 4 (prefixed)")
    } else if AclOperation::from_code(operation).is_none() {
        format!("unknown operation code {operation}")
    } else if Permission::from_code(permission_type).is_none() {
        format!("the permission type is {permission_type}: expected 2 (deny) or 3 (allow)")
    } else if !principal.contains(':') {
        format!("the principal {principal} has no type: expected User:{principal}")
    } else if oauth_group(principal).is_some()
        && Permission::from_code(permission_type) == Some(Permission::Deny)
    {
        "a Deny ACL cannot name an OAuth group, because a member could authenticate without the \
         group: deny the user, or narrow the Allow ACLs"
            .to_owned()
    } else {
        return Ok(());
    };
    Err(ApiError::new(ErrorCode::INVALID_REQUEST, message))
}

/// Checks that the entries of a request fit in one batch.
fn check_size(new: &[AccessControlEntryRecord]) -> Result<(), ApiError> {
    let size = |entry: &AccessControlEntryRecord| {
        ENTRY_OVERHEAD + entry.resource_name.len() + entry.principal.len() + entry.host.len()
    };
    let message = if new.len() > RECORDS_PER_OPERATION_MAX {
        format!("a request can create at most {RECORDS_PER_OPERATION_MAX} ACLs")
    } else if new.iter().map(size).sum::<usize>() > BYTES_PER_OPERATION_MAX {
        format!("the ACLs in a request must not exceed {BYTES_PER_OPERATION_MAX} bytes")
    } else {
        return Ok(());
    };
    Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
}
