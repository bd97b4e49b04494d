//! An administrator who gives users passwords and rights, and takes them away.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_security::sasl::ITERATIONS_MIN;
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_acls::CreateAclsRequest;
use barnabas_wire::api::delete_acls::DeleteAclsRequest;
use barnabas_wire::api::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, UserName,
};
use barnabas_wire::{ErrorCode, SecretBytes};
use tokio::sync::watch;
use tokio::time::Instant;

use super::router::{METADATA_VERSION, metadata_request};
use super::user::{Change, MECHANISM, User};
use super::{Lost, Router};
use crate::history::{Access, History};
use crate::trace::Trace;

const ALTER_VERSION: i16 = 0;
const DESCRIBE_VERSION: i16 = 0;
const ACLS_VERSION: i16 = 3;
const PATIENCE: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// Users at a time.
const USERS: usize = 3;
/// Nobody has this name: its credential shows how far a broker is.
const MARK: &str = "mark";

/// Changes users, and looks whether brokers treat them as they have to.
#[derive(Debug)]
pub struct Granter {
    router: Router,
    history: Arc<History>,
    trace: Trace,
    topic: String,
    users: Vec<User>,
    /// How many users there were.
    named: u32,
    /// How many marks were made.
    marks: i32,
}

impl Granter {
    /// An administrator whose users may see a topic or not.
    #[must_use]
    pub fn new(router: Router, history: Arc<History>, trace: Trace, topic: String) -> Self {
        let (users, named, marks) = (Vec::new(), 0, 0);
        let mut granter = Self { router, history, trace, topic, users, named, marks };
        granter.users = (0..USERS).map(|_| granter.newcomer()).collect();
        granter
    }

    /// Changes one user after the other until it is stopped.
    pub async fn run(mut self, stop: watch::Receiver<bool>) -> Self {
        while !*stop.borrow() {
            let pause = self.router.random().millis(50..1_000);
            tokio::time::sleep(pause).await;
            let index = self.router.random().index(USERS);
            let mut user = self.users[index].clone();
            let change = user.any_change(self.router.random());
            let done = self.change(&user, change).await;
            self.trace.event(|| format!("{} {change:?}: {done:?}", user.name));
            if done.is_ok() {
                user.apply(change);
                self.users[index] = user.clone();
                let broker = self.router.random().pick(self.router.bootstrap());
                // Whether brokers can be asked at all is looked at elsewhere.
                let _ = self.check(broker, &[user]).await;
            } else {
                // It may still be done, at any time: nothing is known of this user any more.
                self.users[index] = self.newcomer();
            }
        }
        self
    }

    /// Looks whether every broker treats all users as it has to.
    ///
    /// # Errors
    /// A broker that does not take part.
    pub async fn settle(&mut self, patience: Duration) -> Result<(), String> {
        let deadline = Instant::now() + patience;
        let users = self.users.clone();
        for broker in self.router.bootstrap().to_vec() {
            while self.check(broker, &users).await != Ok(true) {
                if Instant::now() > deadline {
                    return Err(format!("{broker} does not know the newest users"));
                }
                tokio::time::sleep(BACKOFF).await;
            }
        }
        Ok(())
    }

    fn newcomer(&mut self) -> User {
        self.named += 1;
        User::new(format!("user{}", self.named))
    }

    async fn change(&mut self, user: &User, change: Change) -> Result<(), Lost> {
        match change {
            Change::SetPassword => self.alter(Vec::new(), vec![user.next_password()]).await,
            Change::DeletePassword => self.alter(vec![user.password_deletion()], Vec::new()).await,
            Change::CreateAcl(permission) => {
                let creations = vec![user.acl(&self.topic, permission)];
                let request = CreateAclsRequest { creations };
                let answer = self.router.any(ACLS_VERSION, &request, PATIENCE).await?;
                check_codes(answer.results.iter().map(|result| result.error_code))
            }
            Change::DeleteAcl(permission) => {
                let filters = vec![user.acl_filter(&self.topic, permission)];
                let request = DeleteAclsRequest { filters };
                let answer = self.router.any(ACLS_VERSION, &request, PATIENCE).await?;
                check_codes(answer.filter_results.iter().map(|result| result.error_code))
            }
        }
    }

    async fn alter(
        &mut self,
        deletions: Vec<ScramCredentialDeletion>,
        upsertions: Vec<ScramCredentialUpsertion>,
    ) -> Result<(), Lost> {
        let request = AlterUserScramCredentialsRequest { deletions, upsertions };
        let answer = self.router.any(ALTER_VERSION, &request, PATIENCE).await?;
        check_codes(answer.results.iter().map(|result| result.error_code))
    }

    /// Looks how a broker treats users. False if it does not know yet what was done to them.
    async fn check(&mut self, broker: SocketAddr, users: &[User]) -> Result<bool, Lost> {
        let mark = self.mark().await?;
        if !self.has_mark(broker, mark).await? {
            return Ok(false);
        }
        for user in users {
            // The one before the last counts no more.
            for password in user.passwords.saturating_sub(1).max(1)..=user.passwords {
                let found = self.access(broker, user, password).await?;
                self.history.accessed(&user.name, broker, user.right(password), found);
            }
        }
        Ok(true)
    }

    /// Changes the metadata once more: a broker that shows this has applied all that was before.
    async fn mark(&mut self) -> Result<i32, Lost> {
        self.marks += 1;
        let iterations = ITERATIONS_MIN.cast_signed() + self.marks;
        let nothing = SecretBytes(MARK.into());
        let mark = ScramCredentialUpsertion {
            name: MARK.to_owned(),
            mechanism: MECHANISM.id(),
            iterations,
            salt: nothing.clone(),
            salted_password: nothing,
        };
        self.alter(Vec::new(), vec![mark]).await.map(|()| iterations)
    }

    async fn has_mark(&mut self, broker: SocketAddr, mark: i32) -> Result<bool, Lost> {
        let users = Some(vec![UserName { name: MARK.to_owned() }]);
        let request = DescribeUserScramCredentialsRequest { users };
        let answer = self.router.at(broker, DESCRIBE_VERSION, &request, PATIENCE).await?;
        let known = answer.results.first().and_then(|result| result.credential_infos.first());
        Ok(known.is_some_and(|known| known.iterations == mark))
    }

    /// What a broker lets a user do who shows a password.
    async fn access(
        &mut self,
        broker: SocketAddr,
        user: &User,
        password: u32,
    ) -> Result<Access, Lost> {
        let login = user.login(password);
        let Some(connection) = self.router.log_in(broker, &login).await? else {
            return Ok(Access::Unauthenticated);
        };
        let request = metadata_request(Some(&self.topic));
        let answer = connection.call(METADATA_VERSION, &request, PATIENCE).await;
        connection.close();
        let topic = answer?.topics.into_iter().next().ok_or(Lost)?;
        let is_refused = topic.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        Ok(if is_refused { Access::Unauthorized } else { Access::Allowed })
    }
}

fn check_codes(mut codes: impl Iterator<Item = ErrorCode>) -> Result<(), Lost> {
    if codes.all(|code| code == ErrorCode::NONE) { Ok(()) } else { Err(Lost) }
}
