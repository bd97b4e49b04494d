//! What the controller can be asked.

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
    UnregisterBrokerResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

type CreateToken = ByUser<CreateDelegationTokenRequest>;
type ExpireToken = ByUser<ExpireDelegationTokenRequest>;
type RenewToken = ByUser<RenewDelegationTokenRequest>;

/// A request whose answer depends on who sends it.
#[derive(Clone, Debug, PartialEq)]
pub struct ByUser<R> {
    /// Who sends it.
    pub user: Principal,
    /// What is asked.
    pub request: R,
}

/// A request to the controller, authorized already.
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
    /// A broker is alive, or wants to stop.
    BrokerHeartbeat(BrokerHeartbeatRequest),
    /// A broker process starts.
    BrokerRegistration(BrokerRegistrationRequest),
    /// The process registered under this epoch ended, as far as its peers can see (not an API of
    /// Kafka's: it comes from the controller's own process).
    BrokerUnreachable {
        /// The broker whose process seems to have ended.
        broker_id: i32,
        /// The broker epoch under which that process registered.
        broker_epoch: i64,
    },
    /// A controller process starts.
    ControllerRegistration(ControllerRegistrationRequest),
    /// Adds access control entries.
    CreateAcls(CreateAclsRequest),
    /// Issues a delegation token.
    CreateDelegationToken(ByUser<CreateDelegationTokenRequest>),
    /// Adds partitions to topics.
    CreatePartitions(CreatePartitionsRequest),
    /// Creates topics.
    CreateTopics(CreateTopicsRequest),
    /// Removes access control entries.
    DeleteAcls(DeleteAclsRequest),
    /// Deletes topics.
    DeleteTopics(DeleteTopicsRequest),
    /// Elects leaders that an operator wants.
    ElectLeaders(ElectLeadersRequest),
    /// Lets a delegation token expire at another time, or removes it.
    ExpireDelegationToken(ByUser<ExpireDelegationTokenRequest>),
    /// Changes configs one by one.
    IncrementalAlterConfigs(IncrementalAlterConfigsRequest),
    /// Lists the replicas that move.
    ListPartitionReassignments(ListPartitionReassignmentsRequest),
    /// Lets a delegation token expire later.
    RenewDelegationToken(ByUser<RenewDelegationTokenRequest>),
    /// Forgets a broker.
    UnregisterBroker(UnregisterBrokerRequest),
    /// Raises or lowers feature levels.
    UpdateFeatures(UpdateFeaturesRequest),
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// To AllocateProducerIds.
    AllocateProducerIds(AllocateProducerIdsResponse),
    /// To AlterClientQuotas.
    AlterClientQuotas(AlterClientQuotasResponse),
    /// To AlterConfigs.
    AlterConfigs(AlterConfigsResponse),
    /// To AlterPartition.
    AlterPartition(AlterPartitionResponse),
    /// To AlterPartitionReassignments.
    AlterPartitionReassignments(AlterPartitionReassignmentsResponse),
    /// To AlterUserScramCredentials.
    AlterUserScramCredentials(AlterUserScramCredentialsResponse),
    /// To AssignReplicasToDirs.
    AssignReplicasToDirs(AssignReplicasToDirsResponse),
    /// To BrokerHeartbeat.
    BrokerHeartbeat(BrokerHeartbeatResponse),
    /// To BrokerRegistration.
    BrokerRegistration(BrokerRegistrationResponse),
    /// To BrokerUnreachable: whether the broker was fenced.
    BrokerUnreachable(bool),
    /// To ControllerRegistration.
    ControllerRegistration(ControllerRegistrationResponse),
    /// To CreateAcls.
    CreateAcls(CreateAclsResponse),
    /// To CreateDelegationToken.
    CreateDelegationToken(CreateDelegationTokenResponse),
    /// To CreatePartitions.
    CreatePartitions(CreatePartitionsResponse),
    /// To CreateTopics.
    CreateTopics(CreateTopicsResponse),
    /// To DeleteAcls.
    DeleteAcls(DeleteAclsResponse),
    /// To DeleteTopics.
    DeleteTopics(DeleteTopicsResponse),
    /// To ElectLeaders.
    ElectLeaders(ElectLeadersResponse),
    /// To ExpireDelegationToken.
    ExpireDelegationToken(ExpireDelegationTokenResponse),
    /// To IncrementalAlterConfigs.
    IncrementalAlterConfigs(IncrementalAlterConfigsResponse),
    /// To ListPartitionReassignments.
    ListPartitionReassignments(ListPartitionReassignmentsResponse),
    /// To RenewDelegationToken.
    RenewDelegationToken(RenewDelegationTokenResponse),
    /// To UnregisterBroker.
    UnregisterBroker(UnregisterBrokerResponse),
    /// To UpdateFeatures.
    UpdateFeatures(UpdateFeaturesResponse),
}

/// What the controller can be asked, with the type of the answer.
pub trait Question: Into<Request> {
    /// The type of the controller's answer to this question.
    type Answer: Into<Response>;

    /// The question in a request; none in a request for something else.
    fn question(request: Request) -> Option<Self>;

    /// The answer in a response; none in a response to something else.
    fn answer(response: Response) -> Option<Self::Answer>;
}

macro_rules! questions {
    ($($api:ident($question:ident) -> $answer:ident,)*) => {$(
        impl From<$question> for Request {
            fn from(question: $question) -> Self {
                Self::$api(question)
            }
        }

        impl From<$answer> for Response {
            fn from(answer: $answer) -> Self {
                Self::$api(answer)
            }
        }

        impl Question for $question {
            type Answer = $answer;

            fn question(request: Request) -> Option<Self> {
                match request {
                    Request::$api(question) => Some(question),
                    _ => None,
                }
            }

            fn answer(response: Response) -> Option<$answer> {
                match response {
                    Response::$api(answer) => Some(answer),
                    _ => None,
                }
            }
        }
    )*};
}

questions! {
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
    ListPartitionReassignments(ListPartitionReassignmentsRequest) -> ListPartitionReassignmentsResponse,
    RenewDelegationToken(RenewToken) -> RenewDelegationTokenResponse,
    UnregisterBroker(UnregisterBrokerRequest) -> UnregisterBrokerResponse,
    UpdateFeatures(UpdateFeaturesRequest) -> UpdateFeaturesResponse,
}
