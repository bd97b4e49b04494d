//! Applies a share group member's ACLs and quotas to its dead letters.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use barnabas_coordinators::MemberAccess;
use barnabas_net::{AddressLimits, BusyTime, Closer, ConnectionContext, ListenerRole};
use barnabas_partitions::Reader;
use barnabas_runtime::cpu::CpuPool;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::produce::{ProduceRequest, ProduceResponse};
use barnabas_wire::{ApiKey, RequestHeader};
use futures::future::BoxFuture;

use crate::access::{Operation, Principal, Resource, Usage};
use crate::api::RequestContext;
use crate::api::data::produce;
use crate::api::mutations::Mutations;
use crate::node::Node;

/// The first version of Produce that names topics by id.
const PRODUCE_VERSION: i16 = 13;
const STOPPED: &str = "the broker has stopped";

/// The sender of a ShareFetch. Keeps neither its connection nor the node alive.
#[derive(Debug)]
pub(super) struct MemberUser {
    node: Weak<Node>,
    cpu: CpuPool,
    listener: Arc<str>,
    principal: Principal,
    address: IpAddr,
    client_id: Option<String>,
}

impl MemberUser {
    pub(super) fn new(ctx: &RequestContext) -> Self {
        Self {
            node: Arc::downgrade(ctx.node()),
            cpu: ctx.node().cpu.clone(),
            listener: Arc::clone(&ctx.connection.listener),
            principal: ctx.principal.clone(),
            address: ctx.connection.peer.ip(),
            client_id: ctx.client_id.clone(),
        }
    }

    /// The context of a Produce request from this user.
    fn context(&self) -> Option<RequestContext> {
        let connection = Arc::new(ConnectionContext {
            listener: Arc::clone(&self.listener),
            role: ListenerRole::Broker,
            is_internal: false,
            address_limits: AddressLimits::default(),
            peer: (self.address, 0).into(),
            is_encrypted: false,
            principal: self.principal.clone(),
            certificate: None,
            closer: Closer::default(),
            software: OnceLock::new(),
            busy: BusyTime::default(),
        });
        let header = RequestHeader {
            api_key: ApiKey::Produce,
            api_version: PRODUCE_VERSION,
            correlation_id: 0,
            client_id: self.client_id.clone(),
        };
        let node = self.node.upgrade()?;
        Some(RequestContext::new(&node, &[], &connection, &self.principal, Arc::default(), header))
    }

    fn authorize(
        &self,
        ctx: &RequestContext,
        operation: Operation,
        topic: &str,
    ) -> Result<(), String> {
        if ctx.allows(operation, Resource::Topic(topic)) {
            return Ok(());
        }
        Err(format!("{} may not {operation:?} topic {topic}: add an ACL", self.principal))
    }
}

impl MemberAccess for MemberUser {
    fn authorize_write(&self, topic: &str) -> Result<(), String> {
        let ctx = self.context().ok_or(STOPPED)?;
        // A remote leader would apply its rules for these topics to this broker, not to the user.
        if topic.starts_with("__") || ctx.node().is_schemas_topic(topic) {
            return Err(format!("topic {topic} is internal: choose another dead-letter topic"));
        }
        self.authorize(&ctx, Operation::Write, topic)
    }

    fn create_topic(&self, topic: CreatableTopic) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let ctx = self.context().ok_or(STOPPED)?;
            if !ctx.allows_unaudited(Operation::Create, Resource::Cluster) {
                self.authorize(&ctx, Operation::Create, &topic.name)?;
            }
            let mut mutations = Mutations::new(&ctx, 0);
            if mutations.charge(&topic.name, 1).is_err() {
                return Err(format!("{} exceeds its controller_mutation_rate", self.principal));
            }
            let (cluster, refund) = (&ctx.node().cluster, mutations.into_refund_callback());
            let (topics, now_ms) = (vec![topic], ctx.received_ms);
            let created = cluster.creations.create(
                &cluster.controller,
                topics,
                Duration::ZERO,
                now_ms,
                refund,
            );
            match created.await.pop() {
                Some(it) => Err(format!("cannot create topic {}: {}", it.topic, it.reason)),
                None => Ok(()),
            }
        })
    }

    fn produce_locally(&self, request: ProduceRequest) -> BoxFuture<'_, Option<ProduceResponse>> {
        Box::pin(async move {
            let ctx = self.context()?;
            produce::handle(ctx.node(), &ctx, request).await.message
        })
    }

    fn cpu(&self) -> &CpuPool {
        &self.cpu
    }

    fn reader(&self) -> Reader {
        Reader::of(&self.principal)
    }

    fn charge(&self, produced_bytes: usize) -> Duration {
        let usage = Usage { produced_bytes, ..Usage::default() };
        self.context().map_or(Duration::ZERO, |ctx| ctx.charge(usage))
    }
}
