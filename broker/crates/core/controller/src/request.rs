//! Controller requests and responses.

use barnabas_metadata::link::{LinkRequest, LinkResponse};
use barnabas_security::Principal;
use barnabas_wire::api::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AlterClientQuotasRequest,
    AlterClientQuotasResponse, AlterConfigsRequest, AlterConfigsResponse,
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, AlterPartitionRequest,
    AlterPartitionResponse, AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, BrokerHeartbeatRequest,
    BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    ControllerRegistrationRequest, ControllerRegistrationResponse, CreateAclsRequest,
    CreateAclsResponse, CreateDelegationTokenRequest, CreateDelegationTokenResponse,
    CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse,
    DeleteAclsRequest, DeleteAclsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
    ElectLeadersRequest, ElectLeadersResponse, ExpireDelegationTokenRequest,
    ExpireDelegationTokenResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse, UnregisterBrokerRequest,
    UnregisterBrokerResponse, UnregisterControllerRequest, UnregisterControllerResponse,
    UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use crate::restore::{RestoreRequest, RestoreResponse};

type CreateToken = WithPrincipal<CreateDelegationTokenRequest>;
type ExpireToken = WithPrincipal<ExpireDelegationTokenRequest>;
type RenewToken = WithPrincipal<RenewDelegationTokenRequest>;

/// A request together with the principal that sent it.
#[derive(Clone, Debug, PartialEq)]
pub struct WithPrincipal<R> {
    /// The authenticated sender.
    pub user: Principal,
    /// The request body.
    pub request: R,
}

/// An already authorized request to the controller.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Hands out a block of producer ids.
    AllocateProducerIds(AllocateProducerIdsRequest),
    /// Sets and removes client quotas.
    AlterClientQuotas(AlterClientQuotasRequest),
    /// Replaces configs.
    AlterConfigs(AlterConfigsRequest),
    /// A leader changes its ISR.
    AlterPartition(AlterPartitionRequest),
    /// Moves replicas to other brokers.
    AlterPartitionReassignments(AlterPartitionReassignmentsRequest),
    /// Sets and removes credentials of users.
    AlterUserScramCredentials(AlterUserScramCredentialsRequest),
    /// A broker reports where it keeps its replicas.
    AssignReplicasToDirs(AssignReplicasToDirsRequest),
    /// Renews a broker's session or requests a controlled shutdown.
    BrokerHeartbeat(BrokerHeartbeatRequest),
    /// Registers a broker.
    BrokerRegistration(BrokerRegistrationRequest),
    /// Reports a broker as unreachable. Sent by the local failure detector; not a Kafka API.
    BrokerUnreachable {
        /// The unreachable broker.
        broker_id: i32,
        /// The broker epoch that was probed.
        broker_epoch: i64,
    },
    /// Registers a controller.
    ControllerRegistration(ControllerRegistrationRequest),
    /// Adds access control entries.
    CreateAcls(CreateAclsRequest),
    /// Issues a delegation token.
    CreateDelegationToken(WithPrincipal<CreateDelegationTokenRequest>),
    /// Adds partitions to topics.
    CreatePartitions(CreatePartitionsRequest),
    /// Creates topics.
    CreateTopics(CreateTopicsRequest),
    /// Removes access control entries.
    DeleteAcls(DeleteAclsRequest),
    /// Deletes topics.
    DeleteTopics(DeleteTopicsRequest),
    /// Triggers preferred or unclean leader elections.
    ElectLeaders(ElectLeadersRequest),
    /// Changes the expiry time of a delegation token, or removes the token.
    ExpireDelegationToken(WithPrincipal<ExpireDelegationTokenRequest>),
    /// Changes configs one by one.
    IncrementalAlterConfigs(IncrementalAlterConfigsRequest),
    /// Changes a cluster link.
    Link(LinkRequest),
    /// Lists ongoing reassignments.
    ListPartitionReassignments(ListPartitionReassignmentsRequest),
    /// Renews a delegation token.
    RenewDelegationToken(WithPrincipal<RenewDelegationTokenRequest>),
    /// A step of a restore from a backup.
    Restore(RestoreRequest),
    /// Removes a broker's registration.
    UnregisterBroker(UnregisterBrokerRequest),
    /// Removes a controller's registration.
    UnregisterController(UnregisterControllerRequest),
    /// Raises or lowers feature levels.
    UpdateFeatures(UpdateFeaturesRequest),
}

/// The response to a [`Request`].
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// Response to AllocateProducerIds.
    AllocateProducerIds(AllocateProducerIdsResponse),
    /// Response to AlterClientQuotas.
    AlterClientQuotas(AlterClientQuotasResponse),
    /// Response to AlterConfigs.
    AlterConfigs(AlterConfigsResponse),
    /// Response to AlterPartition.
    AlterPartition(AlterPartitionResponse),
    /// Response to AlterPartitionReassignments.
    AlterPartitionReassignments(AlterPartitionReassignmentsResponse),
    /// Response to AlterUserScramCredentials.
    AlterUserScramCredentials(AlterUserScramCredentialsResponse),
    /// Response to AssignReplicasToDirs.
    AssignReplicasToDirs(AssignReplicasToDirsResponse),
    /// Response to BrokerHeartbeat.
    BrokerHeartbeat(BrokerHeartbeatResponse),
    /// Response to BrokerRegistration.
    BrokerRegistration(BrokerRegistrationResponse),
    /// Response to BrokerUnreachable: whether the broker was fenced.
    BrokerUnreachable(bool),
    /// Response to ControllerRegistration.
    ControllerRegistration(ControllerRegistrationResponse),
    /// Response to CreateAcls.
    CreateAcls(CreateAclsResponse),
    /// Response to CreateDelegationToken.
    CreateDelegationToken(CreateDelegationTokenResponse),
    /// Response to CreatePartitions.
    CreatePartitions(CreatePartitionsResponse),
    /// Response to CreateTopics.
    CreateTopics(CreateTopicsResponse),
    /// Response to DeleteAcls.
    DeleteAcls(DeleteAclsResponse),
    /// Response to DeleteTopics.
    DeleteTopics(DeleteTopicsResponse),
    /// Response to ElectLeaders.
    ElectLeaders(ElectLeadersResponse),
    /// Response to ExpireDelegationToken.
    ExpireDelegationToken(ExpireDelegationTokenResponse),
    /// Response to IncrementalAlterConfigs.
    IncrementalAlterConfigs(IncrementalAlterConfigsResponse),
    /// Response to Link.
    Link(LinkResponse),
    /// Response to ListPartitionReassignments.
    ListPartitionReassignments(ListPartitionReassignmentsResponse),
    /// Response to RenewDelegationToken.
    RenewDelegationToken(RenewDelegationTokenResponse),
    /// Response to Restore.
    Restore(RestoreResponse),
    /// Response to UnregisterBroker.
    UnregisterBroker(UnregisterBrokerResponse),
    /// Response to UnregisterController.
    UnregisterController(UnregisterControllerResponse),
    /// Response to UpdateFeatures.
    UpdateFeatures(UpdateFeaturesResponse),
}

/// A typed controller request and its response type.
pub trait TypedRequest: Into<Request> {
    /// The matching response type.
    type Response: Into<Response>;

    /// Extracts the typed request. Returns `None` for another API.
    fn from_request(request: Request) -> Option<Self>;

    /// Extracts the typed response. Returns `None` for another API.
    fn extract_response(response: Response) -> Option<Self::Response>;
}

macro_rules! typed_requests {
    ($($api:ident($request:ident) -> $response:ident,)*) => {$(
        impl From<$request> for Request {
            fn from(request: $request) -> Self {
                Self::$api(request)
            }
        }

        impl From<$response> for Response {
            fn from(response: $response) -> Self {
                Self::$api(response)
            }
        }

        impl TypedRequest for $request {
            type Response = $response;

            fn from_request(request: Request) -> Option<Self> {
                match request {
                    Request::$api(request) => Some(request),
                    _ => None,
                }
            }

            fn extract_response(response: Response) -> Option<$response> {
                match response {
                    Response::$api(response) => Some(response),
                    _ => None,
                }
            }
        }
    )*};
}

typed_requests! {
    AllocateProducerIds(AllocateProducerIdsRequest) -> AllocateProducerIdsResponse,
    AlterClientQuotas(AlterClientQuotasRequest) -> AlterClientQuotasResponse,
    AlterConfigs(AlterConfigsRequest) -> AlterConfigsResponse,
    AlterPartition(AlterPartitionRequest) -> AlterPartitionResponse,
    AlterPartitionReassignments(AlterPartitionReassignmentsRequest) -> AlterPartitionReassignmentsResponse,
    AlterUserScramCredentials(AlterUserScramCredentialsRequest) -> AlterUserScramCredentialsResponse,
    AssignReplicasToDirs(AssignReplicasToDirsRequest) -> AssignReplicasToDirsResponse,
    BrokerHeartbeat(BrokerHeartbeatRequest) -> BrokerHeartbeatResponse,
    BrokerRegistration(BrokerRegistrationRequest) -> BrokerRegistrationResponse,
    ControllerRegistration(ControllerRegistrationRequest) -> ControllerRegistrationResponse,
    CreateAcls(CreateAclsRequest) -> CreateAclsResponse,
    CreateDelegationToken(CreateToken) -> CreateDelegationTokenResponse,
    CreatePartitions(CreatePartitionsRequest) -> CreatePartitionsResponse,
    CreateTopics(CreateTopicsRequest) -> CreateTopicsResponse,
    DeleteAcls(DeleteAclsRequest) -> DeleteAclsResponse,
    DeleteTopics(DeleteTopicsRequest) -> DeleteTopicsResponse,
    ElectLeaders(ElectLeadersRequest) -> ElectLeadersResponse,
    ExpireDelegationToken(ExpireToken) -> ExpireDelegationTokenResponse,
    IncrementalAlterConfigs(IncrementalAlterConfigsRequest) -> IncrementalAlterConfigsResponse,
    Link(LinkRequest) -> LinkResponse,
    ListPartitionReassignments(ListPartitionReassignmentsRequest) -> ListPartitionReassignmentsResponse,
    RenewDelegationToken(RenewToken) -> RenewDelegationTokenResponse,
    Restore(RestoreRequest) -> RestoreResponse,
    UnregisterBroker(UnregisterBrokerRequest) -> UnregisterBrokerResponse,
    UnregisterController(UnregisterControllerRequest) -> UnregisterControllerResponse,
    UpdateFeatures(UpdateFeaturesRequest) -> UpdateFeaturesResponse,
}
