//! Admin client that changes SCRAM credentials and ACLs, and revokes users.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::reserved::REVOCATIONS_RESOURCE;
use barnabas_metadata::revocation::Revocation;
use barnabas_security::sasl::ITERATIONS_MIN;
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_acls::CreateAclsRequest;
use barnabas_wire::api::delete_acls::DeleteAclsRequest;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, UserName,
};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use barnabas_wire::{ErrorCode, SecretBytes};
use tokio::sync::watch;
use tokio::time::Instant;

use super::router::{METADATA_VERSION, metadata_request};
use super::user::{MECHANISM, User, UserChange};
use super::{NoResponse, Router};
use crate::history::{Access, History};
use crate::trace::Trace;

const ALTER_VERSION: i16 = 0;
const DESCRIBE_VERSION: i16 = 0;
const ACLS_VERSION: i16 = 3;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// Number of concurrent users.
const USERS: usize = 3;
/// Sentinel user whose credential shows how much metadata a broker has applied.
const SENTINEL: &str = "mark";

/// Changes users' credentials and ACLs, and checks that brokers enforce them.
#[derive(Debug)]
pub struct AclAdmin {
    router: Router,
    history: Arc<History>,
    trace: Trace,
    topic: String,
    /// Whether the hosts of ACLs are CIDR ranges.
    has_ranges: bool,
    users: Vec<User>,
    /// Number of users created.
    users_created: u32,
    /// Number of sentinel updates.
    sentinel_updates: i32,
    /// The last revocation number.
    revocations: i64,
}

impl AclAdmin {
    /// Creates a client whose ACLs apply to `topic`.
    #[must_use]
    pub fn new(
        router: Router,
        history: Arc<History>,
        trace: Trace,
        topic: String,
        has_ranges: bool,
    ) -> Self {
        let (users, users_created, sentinel_updates) = (Vec::new(), 0, 0);
        let mut acl_admin = Self {
            router,
            history,
            trace,
            topic,
            has_ranges,
            users,
            users_created,
            sentinel_updates,
            revocations: 0,
        };
        acl_admin.users = (0..USERS).map(|_| acl_admin.new_user()).collect();
        acl_admin
    }

    /// Changes one user after the other until it is stopped.
    pub async fn run(mut self, stop: watch::Receiver<bool>) -> Self {
        while !*stop.borrow() {
            let pause = self.router.random().millis(50..1_000);
            tokio::time::sleep(pause).await;
            let index = self.router.random().index(USERS);
            let mut user = self.users[index].clone();
            let change = user.any_change(self.router.random());
            let result = self.change(&user, change).await;
            self.trace.event(|| format!("{} {change:?}: {result:?}", user.name));
            if result.is_ok() {
                user.apply(change);
                self.users[index] = user.clone();
                let broker = self.router.random().pick(self.router.bootstrap());
                // Availability is checked elsewhere.
                let _ = self.check(broker, std::slice::from_ref(&user)).await;
                if self.router.random().chance(0.3) {
                    let _ = self.revoke(broker, &user).await;
                }
            } else {
                // The change may still take effect, so this user's state is unknown.
                self.users[index] = self.new_user();
            }
        }
        self
    }

    /// Checks the access of all users on every broker.
    ///
    /// # Errors
    ///
    /// Names the broker that did not catch up in time.
    pub async fn await_convergence(&mut self, max_wait: Duration) -> Result<(), String> {
        let deadline = Instant::now() + max_wait;
        let users = self.users.clone();
        for broker in self.router.bootstrap().to_vec() {
            while self.check(broker, &users).await != Ok(true) {
                if Instant::now() > deadline {
                    return Err(format!("{broker} has not applied the latest user changes"));
                }
                tokio::time::sleep(BACKOFF).await;
            }
        }
        Ok(())
    }

    fn new_user(&mut self) -> User {
        self.users_created += 1;
        let user = User::new(format!("user{}", self.users_created));
        if self.has_ranges { user.with_ranges(self.router.random()) } else { user }
    }

    async fn change(&mut self, user: &User, change: UserChange) -> Result<(), NoResponse> {
        match change {
            UserChange::SetPassword => self.alter(Vec::new(), vec![user.next_password()]).await,
            UserChange::DeletePassword => {
                self.alter(vec![user.password_deletion()], Vec::new()).await
            }
            UserChange::CreateAcl(permission) => {
                let creations = vec![user.acl(&self.topic, permission)];
                let request = CreateAclsRequest { creations };
                let response =
                    self.router.send_to_any(ACLS_VERSION, &request, REQUEST_TIMEOUT).await?;
                check_codes(response.results.iter().map(|result| result.error_code))
            }
            UserChange::DeleteAcl(permission) => {
                let filters = vec![user.acl_filter(&self.topic, permission)];
                let request = DeleteAclsRequest { filters };
                let response =
                    self.router.send_to_any(ACLS_VERSION, &request, REQUEST_TIMEOUT).await?;
                check_codes(response.filter_results.iter().map(|result| result.error_code))
            }
        }
    }

    async fn alter(
        &mut self,
        deletions: Vec<ScramCredentialDeletion>,
        upsertions: Vec<ScramCredentialUpsertion>,
    ) -> Result<(), NoResponse> {
        let request = AlterUserScramCredentialsRequest { deletions, upsertions };
        let response = self.router.send_to_any(ALTER_VERSION, &request, REQUEST_TIMEOUT).await?;
        check_codes(response.results.iter().map(|result| result.error_code))
    }

    /// Checks the users' access on a broker. Returns `false` if its metadata is not current yet.
    async fn check(&mut self, broker: SocketAddr, users: &[User]) -> Result<bool, NoResponse> {
        let sentinel = self.sentinel().await?;
        if !self.has_sentinel(broker, sentinel).await? {
            return Ok(false);
        }
        for user in users {
            // Also try the previous password, which must be rejected.
            for password in user.passwords.saturating_sub(1).max(1)..=user.passwords {
                let actual = self.access(broker, user, password).await?;
                self.history.check_access(
                    &user.name,
                    broker,
                    user.expected_access(password),
                    actual,
                );
            }
        }
        Ok(true)
    }

    /// Revokes a connected user. The broker must serve that connection no more once it confirms.
    async fn revoke(&mut self, broker: SocketAddr, user: &User) -> Result<(), NoResponse> {
        let login = user.login(user.passwords);
        let Some(connection) = self.router.authenticate(broker, &login).await? else {
            return Ok(());
        };
        let is_confirmed = self.store_revocation(broker, &user.name).await;
        if is_confirmed == Ok(true) {
            let request = metadata_request(Some(&self.topic));
            let served = connection.call(METADATA_VERSION, &request, REQUEST_TIMEOUT).await;
            let access = if served.is_ok() { Access::Allowed } else { Access::Unauthenticated };
            self.history.check_access(&user.name, broker, Access::Unauthenticated, access);
        }
        connection.close();
        is_confirmed.map(drop)
    }

    /// Raises a user's number. Returns whether `broker` confirms it at once.
    async fn store_revocation(
        &mut self,
        broker: SocketAddr,
        user: &str,
    ) -> Result<bool, NoResponse> {
        self.revocations += 1;
        let value =
            Some(Revocation { number: self.revocations, ..Revocation::default() }.to_string());
        let config =
            AlterableConfig { name: user.to_owned(), config_operation: 0, value: value.clone() };
        let (resource_type, configs) = (REVOCATIONS_RESOURCE, vec![config]);
        let resources =
            vec![AlterConfigsResource { resource_type, resource_name: String::new(), configs }];
        let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
        let response = self.router.send_to_any(1, &request, REQUEST_TIMEOUT).await?;
        check_codes(response.responses.iter().map(|result| result.error_code))?;
        let metadata = self.router.metadata(Some(&self.topic)).await?;
        let id = metadata.brokers.iter().find(|it| it.host == broker.ip().to_string());
        let resources = vec![DescribeConfigsResource {
            resource_type,
            resource_name: id.ok_or(NoResponse)?.node_id.to_string(),
            configuration_keys: Some(vec![user.to_owned()]),
        }];
        let request = DescribeConfigsRequest { resources, ..Default::default() };
        let response = self.router.send_to(broker, 4, &request, REQUEST_TIMEOUT).await?;
        let is_confirmed =
            response.results.iter().flat_map(|it| &it.configs).any(|it| it.value == value);
        self.trace.event(|| format!("{user} is revoked; confirmed by {broker}: {is_confirmed}"));
        Ok(is_confirmed)
    }

    /// Updates the sentinel. A broker that reports the update has applied all earlier metadata.
    async fn sentinel(&mut self) -> Result<i32, NoResponse> {
        self.sentinel_updates += 1;
        let iterations = ITERATIONS_MIN.cast_signed() + self.sentinel_updates;
        let dummy = SecretBytes(SENTINEL.into());
        let sentinel = ScramCredentialUpsertion {
            name: SENTINEL.to_owned(),
            mechanism: MECHANISM.id(),
            iterations,
            salt: dummy.clone(),
            salted_password: dummy,
        };
        self.alter(Vec::new(), vec![sentinel]).await.map(|()| iterations)
    }

    async fn has_sentinel(
        &mut self,
        broker: SocketAddr,
        sentinel: i32,
    ) -> Result<bool, NoResponse> {
        let users = Some(vec![UserName { name: SENTINEL.to_owned() }]);
        let request = DescribeUserScramCredentialsRequest { users };
        let response =
            self.router.send_to(broker, DESCRIBE_VERSION, &request, REQUEST_TIMEOUT).await?;
        let credential =
            response.results.first().and_then(|result| result.credential_infos.first());
        Ok(credential.is_some_and(|credential| credential.iterations == sentinel))
    }

    /// Returns the access that a broker grants to `user` with the given password.
    async fn access(
        &mut self,
        broker: SocketAddr,
        user: &User,
        password: u32,
    ) -> Result<Access, NoResponse> {
        let login = user.login(password);
        let Some(connection) = self.router.authenticate(broker, &login).await? else {
            return Ok(Access::Unauthenticated);
        };
        let request = metadata_request(Some(&self.topic));
        let response = connection.call(METADATA_VERSION, &request, REQUEST_TIMEOUT).await;
        connection.close();
        let topic = response?.topics.into_iter().next().ok_or(NoResponse)?;
        let is_denied = topic.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        Ok(if is_denied { Access::Unauthorized } else { Access::Allowed })
    }
}

fn check_codes(mut codes: impl Iterator<Item = ErrorCode>) -> Result<(), NoResponse> {
    if codes.all(|code| code == ErrorCode::NONE) { Ok(()) } else { Err(NoResponse) }
}
