//! A listener with a session layer.

use std::sync::Arc;

use barnabas_security::sasl::Mechanism;
use futures::future::BoxFuture;

use super::fixture::Server;
use crate::{ApiError, ApiRequest, ApiResponse, Principal, SessionLayer, Visitor};

/// Takes the cookie as the user name. `/login` checks its body as the password of `alice`.
#[derive(Debug)]
struct FakeSessions;

impl SessionLayer for FakeSessions {
    fn admit(&self, _: &dyn Visitor, request: &ApiRequest) -> Result<Option<Principal>, ApiError> {
        match request.header("cookie") {
            None if request.path != "/login" => Err(ApiError::new(401, "")),
            user => Ok(user.map(Principal::user)),
        }
    }

    fn serve<'a>(
        &'a self,
        visitor: &'a dyn Visitor,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, ApiResponse> {
        Box::pin(async move {
            let stored = ["alice", "bob", "eve"].map(|it| visitor.stored_credentials(it).len());
            assert_eq!(stored, [1, 1, 0]);
            let password = std::str::from_utf8(&request.body).unwrap();
            let verified = visitor.verify_password("alice", password).await;
            verified.map_or_else(ApiResponse::from, |_| ApiResponse::no_content())
        })
    }

    fn finish(&self, response: &mut ApiResponse) {
        response.headers.insert("x-finished", 1_u16.into());
    }
}

#[tokio::test(start_paused = true)]
async fn sessions_replace_header_authentication() {
    let server = Server::new(Some(&Mechanism::ALL));
    server.set_password(Some("right"));
    let mut client = server.connect("certificate");
    assert_eq!(client.get(&["cookie: carol"]).await.status, 401);
    server.listener.sessions.set(Arc::new(FakeSessions)).unwrap();
    assert_eq!(client.get(&["cookie: carol", "origin: https://a.test"]).await.body, "carol");
    let reply = client.get(&["authorization: bearer valid.carol"]).await;
    assert_eq!(reply.status, 401);
    assert!(reply.head.contains("x-finished") && !reply.head.contains("www-authenticate"));
    for (body, status) in [("right", 204), ("wrong", 401), ("x".repeat(9000).as_str(), 413)] {
        let length = format!("content-length: {}", body.len());
        assert_eq!(client.call("POST /login", &[&length], body).await.status, status);
    }
    assert_eq!(server.events(), ["invalid username or password"]);
}
