//! Creates the test users and resources.

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Connection, batch, now_ms};
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::create_delegation_token::{
    CreatableRenewers, CreateDelegationTokenRequest,
};
use barnabas_wire::api::describe_acls::DescribeAclsRequest;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};
use barnabas_wire::{ErrorCode, SecretBytes};

use super::case::Row;
use super::permission::{Permission, acl, others};
use super::resources::{DOOMED, DOOMED_GROUP, GROUP, ResourceIds, TOKEN_OWNER, TOPIC};
use super::server::{ADMIN, ListenerType, Server};

/// A user without ACLs.
pub(super) const NOBODY: &str = "nobody";

/// Timeout for ACLs to take effect.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const NEWEST_METADATA: i16 = 13;
const NEWEST_ACLS: i16 = 3;
const NEWEST_TOKENS: i16 = 3;
/// Filter value that matches anything.
const ANY: i8 = 1;

/// The permission level of a test user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum User {
    /// Not authenticated.
    Anonymous,
    /// Has no permissions.
    NoAcls,
    /// Has every permission except the required ones.
    OtherAcls,
    /// Has exactly the required permissions.
    Authorized,
    /// A super user.
    Admin,
}

impl User {
    /// All users, unauthorized ones first, so that they see the state before a request succeeds.
    pub(super) const ALL: [Self; 5] =
        [Self::Anonymous, Self::NoAcls, Self::OtherAcls, Self::Authorized, Self::Admin];
}

/// The users of all rows. Rows with the same permissions share users.
pub(super) struct Users {
    permissions: Vec<&'static [Permission]>,
}

impl Users {
    pub(super) fn from_rows(rows: &[Row]) -> Self {
        let mut permissions: Vec<_> = rows.iter().map(|row| row.permissions).collect();
        permissions.sort_unstable();
        permissions.dedup();
        Self { permissions }
    }

    /// Returns the user name for a row, or `None` for the anonymous user.
    pub(super) fn name(&self, row: &Row, user: User) -> Option<String> {
        let number = self
            .permissions
            .iter()
            .position(|permissions| *permissions == row.permissions)
            .unwrap_or(0);
        match user {
            User::Anonymous => None,
            User::NoAcls => Some(NOBODY.to_owned()),
            User::OtherAcls => Some(other_acls_user(number)),
            User::Authorized => Some(authorized_user(number)),
            User::Admin => Some(ADMIN.to_owned()),
        }
    }

    /// All user names except the super user.
    pub(super) fn names(&self) -> Vec<String> {
        let some = (0..self.permissions.len())
            .flat_map(|number| [other_acls_user(number), authorized_user(number)]);
        some.chain([NOBODY.to_owned()]).collect()
    }

    fn acls(&self) -> Vec<AclCreation> {
        let mut acls = Vec::new();
        for (number, permissions) in self.permissions.iter().enumerate() {
            acls.extend(permissions.iter().map(|one| acl(&authorized_user(number), *one)));
            acls.extend(
                others(permissions).into_iter().map(|one| acl(&other_acls_user(number), one)),
            );
        }
        acls
    }
}

fn other_acls_user(number: usize) -> String {
    format!("wrong{number}")
}

fn authorized_user(number: usize) -> String {
    format!("right{number}")
}

/// Creates the resources that rows refer to, and the users' ACLs.
pub(super) fn create_resources(server: &Server, users: &Users) -> Result<ResourceIds> {
    let mut admin = server.connect(ListenerType::Broker, Some(ADMIN))?;
    for topic in [TOPIC, DOOMED[0], DOOMED[1]] {
        admin.create_topic(topic, 1, &[])?;
        admin.produce(topic, 0, batch(now_ms(), [&b"a record"[..]]))?;
    }
    for group in [GROUP, DOOMED_GROUP] {
        admin.commit(group, TOPIC, 0, 1)?;
    }
    wait_for_producer_ids(&mut admin)?;
    // Created first, so that a node that has applied the ACLs also has the token.
    let token = create_token(&mut admin)?;
    add_acls(server, users.acls())?;
    let topics = [TOPIC, DOOMED[1]].map(|name| MetadataRequestTopic {
        name: Some(name.to_owned()),
        ..MetadataRequestTopic::default()
    });
    let request = MetadataRequest { topics: Some(topics.into()), ..MetadataRequest::default() };
    let described = admin.request(&request, NEWEST_METADATA)?.topics;
    let id = |name: &str| {
        let topic = described.iter().find(|topic| topic.name.as_deref() == Some(name));
        topic.map(|topic| topic.topic_id).context(format!("{name} is not described"))
    };
    Ok(ResourceIds { topic: id(TOPIC)?, doomed: id(DOOMED[1])?, token })
}

/// The first request makes Apache Kafka fetch a block of ids from its controller.
fn wait_for_producer_ids(admin: &mut Connection) -> Result<()> {
    let request =
        InitProducerIdRequest { transactional_id: None, ..InitProducerIdRequest::default() };
    until("a producer id is allocated", PROPAGATION_TIMEOUT, || {
        let code = admin.request(&request, 4)?.error_code;
        Ok((code != ErrorCode::NONE).then(|| format!("{code:?}")))
    })?;
    Ok(())
}

/// Lists the super user as a renewer, because no ACL can grant renewal.
fn create_token(admin: &mut Connection) -> Result<SecretBytes> {
    const USER: &str = "User";
    let renewer =
        CreatableRenewers { principal_type: USER.to_owned(), principal_name: ADMIN.to_owned() };
    let request = CreateDelegationTokenRequest {
        owner_principal_type: Some(USER.to_owned()),
        owner_principal_name: Some(TOKEN_OWNER.to_owned()),
        renewers: vec![renewer],
        ..CreateDelegationTokenRequest::default()
    };
    let created = admin.request(&request, NEWEST_TOKENS)?;
    let code = created.error_code;
    ensure!(code == ErrorCode::NONE, "failed to create a delegation token: {code:?}");
    Ok(created.hmac)
}

/// Creates new ACLs and waits until the broker's and the controller's authorizers have both applied
/// them.
pub(super) fn add_acls(server: &Server, creations: Vec<AclCreation>) -> Result<()> {
    let mut sides = [
        server.connect(ListenerType::Broker, Some(ADMIN))?,
        server.connect(ListenerType::Controller, Some(ADMIN))?,
    ];
    let [broker, _] = &mut sides;
    let count = count_acls(broker)? + creations.len();
    broker.create_acls(creations)?;
    for side in &mut sides {
        until("all ACLs are applied", PROPAGATION_TIMEOUT, || {
            let applied = count_acls(side)?;
            Ok((applied != count).then(|| format!("{applied} of {count}")))
        })?;
    }
    Ok(())
}

fn count_acls(admin: &mut Connection) -> Result<usize> {
    let request = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    let response = admin.request(&request, NEWEST_ACLS)?;
    Ok(response.resources.iter().map(|resource| resource.acls.len()).sum())
}
