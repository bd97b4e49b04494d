//! Who asks, and what there is to ask for.

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Connection, batch, now_ms};
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use barnabas_wire::api::create_delegation_token::{
    CreatableRenewers, CreateDelegationTokenRequest,
};
use barnabas_wire::api::describe_acls::DescribeAclsRequest;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};
use barnabas_wire::{ErrorCode, SecretBytes};

use super::case::Row;
use super::permission::{Right, acl, others};
use super::resources::{DOOMED, DOOMED_GROUP, GROUP, Place, TOKEN_OWNER, TOPIC};
use super::server::{ADMIN, Server, Side};

/// Who has no right of its own.
pub(super) const NOBODY: &str = "nobody";

/// How long ACLs may take until they count.
const SETTLED_MAX: Duration = Duration::from_secs(30);
const NEWEST_METADATA: i16 = 13;
const NEWEST_ACLS: i16 = 3;
const NEWEST_TOKENS: i16 = 3;
/// In a filter: whatever it is.
const ANY: i8 = 1;

/// Somebody with more or fewer rights.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum User {
    /// Not authenticated.
    Anonymous,
    /// Without any right.
    Nobody,
    /// With every right but those that the request needs.
    Wrong,
    /// With those that the request needs, and no others.
    Right,
    /// A super user.
    Admin,
}

impl User {
    /// Everybody, in an order in which requests do nothing until somebody may.
    pub(super) const ALL: [Self; 5] =
        [Self::Anonymous, Self::Nobody, Self::Wrong, Self::Right, Self::Admin];
}

/// The users of all rows: rows with the same rights share theirs.
pub(super) struct Users {
    rights: Vec<&'static [Right]>,
}

impl Users {
    /// Those that these rows need.
    pub(super) fn of(rows: &[Row]) -> Self {
        let mut rights: Vec<_> = rows.iter().map(|row| row.rights).collect();
        rights.sort_unstable();
        rights.dedup();
        Self { rights }
    }

    /// The user of a row by name; none who does not authenticate.
    pub(super) fn name(&self, row: &Row, user: User) -> Option<String> {
        let number = self.rights.iter().position(|rights| *rights == row.rights).unwrap_or(0);
        match user {
            User::Anonymous => None,
            User::Nobody => Some(NOBODY.to_owned()),
            User::Wrong => Some(wrong(number)),
            User::Right => Some(right(number)),
            User::Admin => Some(ADMIN.to_owned()),
        }
    }

    /// Everybody but the super user.
    pub(super) fn names(&self) -> Vec<String> {
        let some = (0..self.rights.len()).flat_map(|number| [wrong(number), right(number)]);
        some.chain([NOBODY.to_owned()]).collect()
    }

    fn acls(&self) -> Vec<AclCreation> {
        let mut acls = Vec::new();
        for (number, rights) in self.rights.iter().enumerate() {
            acls.extend(rights.iter().map(|one| acl(&right(number), *one)));
            acls.extend(others(rights).into_iter().map(|one| acl(&wrong(number), one)));
        }
        acls
    }
}

fn wrong(number: usize) -> String {
    format!("wrong{number}")
}

fn right(number: usize) -> String {
    format!("right{number}")
}

/// Creates what rows ask for, and the ACLs of the users.
pub(super) fn fill(server: &Server, users: &Users) -> Result<Place> {
    let mut admin = server.connect(Side::Broker, Some(ADMIN))?;
    for topic in [TOPIC, DOOMED[0], DOOMED[1]] {
        admin.create_topic(topic, 1, &[])?;
        admin.produce(topic, 0, batch(now_ms(), [&b"a record"[..]]))?;
    }
    for group in [GROUP, DOOMED_GROUP] {
        admin.commit(group, TOPIC, 0, 1)?;
    }
    wait_for_producer_ids(&mut admin)?;
    // Before the ACLs: who knows them knows the token.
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
    Ok(Place { topic: id(TOPIC)?, doomed: id(DOOMED[1])?, token })
}

/// The first one makes Apache Kafka ask its controller for a block of ids.
fn wait_for_producer_ids(admin: &mut Connection) -> Result<()> {
    let request =
        InitProducerIdRequest { transactional_id: None, ..InitProducerIdRequest::default() };
    until("somebody gets a producer id", SETTLED_MAX, || {
        let code = admin.request(&request, 4)?.error_code;
        Ok((code != ErrorCode::NONE).then(|| format!("{code:?}")))
    })?;
    Ok(())
}

/// The super user may renew the token, which no right allows.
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
    ensure!(code == ErrorCode::NONE, "a delegation token is refused: {code:?}");
    Ok(created.hmac)
}

/// Creates ACLs that there are not yet, and waits until they count. Each side of a node has an
/// authorizer of its own, which learns of them by itself.
pub(super) fn add_acls(server: &Server, creations: Vec<AclCreation>) -> Result<()> {
    let mut sides = [
        server.connect(Side::Broker, Some(ADMIN))?,
        server.connect(Side::Controller, Some(ADMIN))?,
    ];
    let [broker, _] = &mut sides;
    let count = count_acls(broker)? + creations.len();
    let response = broker.request(&CreateAclsRequest { creations }, NEWEST_ACLS)?;
    let refused = response.results.iter().find(|result| result.error_code != ErrorCode::NONE);
    ensure!(refused.is_none(), "an ACL is refused: {refused:?}");
    for side in &mut sides {
        until("all ACLs are known", SETTLED_MAX, || {
            let known = count_acls(side)?;
            Ok((known != count).then(|| format!("{known} of {count}")))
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
