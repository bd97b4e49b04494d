//! Reasons that several kinds of resource share, and those of their pods.

use super::table::reasons;

reasons! {
    "Any resource",
    "These reasons mean the same for every kind that reports them." {
        TryingAgain:
            "A request to Kubernetes, Kafka or a Connect worker failed or timed out, and is being \
             retried.",
            "If it lasts, fix the error in the message.";
        Applying, Changing, Comparing, Creating, Deleting:
            "The operator is making the resource match its spec.",
            "If it lasts, read the message and the operator's log.";
        WaitingForCluster:
            "The KafkaCluster does not exist, is not serving yet, or is still rolling out a \
             change that the resource needs, such as a new listener.",
            "Check the KafkaCluster and `spec.clusterRef`.";
        Hibernated, Suspended:
            "The KafkaCluster has `spec.hibernate` or `spec.suspend`.",
            "Remove the field to resume.";
        FinalizerRefused:
            "The API server rejects the finalizer that the operator needs to clean up after the \
             resource.",
            "Allow the finalizer. For a topic or schema, you can set `deletionPolicy: Retain` \
             instead.";
        NameTaken:
            "An object that the operator needs has another owner, which the message names.",
            "Rename your resource or node pool, or delete the other object.";
        SecretNotFound:
            "A Secret or key that the resource names does not exist. A link keeps its previous \
             source and credentials, and can still be paused or failed over.",
            "Create it.";
        Stalled:
            "`Ready` is false, and the `Stalled` condition has the cause.",
            "Look up the reason of that condition.";
        LastKnown:
            "The operator cannot observe the resource, so `Ready` keeps its last value. It \
             becomes `Unknown` once the brokers have not responded for a minute.",
            "Look up the reason of the other conditions.";
        NotReconciled:
            "No operator has seen the resource yet.",
            "Check that the operator is running and watches this namespace.";
    }

    "Pods",
    "A KafkaCluster or KafkaConnect is `Stalled` with one of these reasons when a pod cannot \
     start or stop. Most are the kubelet's own reasons." {
        CrashLoopBackOff, BrokerFailed, WorkerFailed:
            "A container exits with an error, or a Connect worker fails its health check.",
            "Fix the error that the message quotes. The pod's log has more.";
        ErrImagePull, ImagePullBackOff, ImageInspectError, InvalidImageName, RegistryUnavailable,
        SignatureValidationFailed, ErrImageNeverPull:
            "The image cannot be pulled, or is not on the node while `imagePullPolicy` is `Never`.",
            "Check `spec.image`, `spec.imagePullSecrets` and the registry.";
        ContainerCreating:
            "The container has not started within five minutes.",
            "Fix the kubelet's error in the message, such as a memory limit of `512m` instead of \
             `512Mi`.";
        CreateContainerConfigError, CreateContainerError, RunContainerError, PreCreateHookError,
        PreStartHookError, PostStartHookError, ContainerStatusUnknown, RestartingAllContainers,
        ContainerFailed:
            "The kubelet cannot run the container. `ContainerFailed` stands for any reason that \
             is not listed here.",
            "Fix the error in the message or in the pod's Events.";
        Unschedulable:
            "No Kubernetes node has accepted the pod for five minutes.",
            "Add capacity, or change `resources` or `template`. If the message mentions a PVC, \
             check `storage.class`.";
        PodRefused:
            "A ResourceQuota or admission policy rejects the pod.",
            "Change the quota, the policy or the pod's settings.";
        NodeLost:
            "A Kubernetes node has not confirmed that the pod stopped, so the pod cannot be \
             replaced.",
            "**Make sure that the machine is off, or the broker could run twice.** Then delete \
             the Node. If the machine will return, taint it with \
             `node.kubernetes.io/out-of-service=nodeshutdown:NoExecute` instead.";
    }
}
