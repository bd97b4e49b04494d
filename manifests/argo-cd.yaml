# Argo CD health checks for Barnabas resources, which also make sync waves wait for them:
#   kubectl patch configmap argocd-cm -n argocd --patch-file manifests/argo-cd.yaml
data:
  resource.customizations.health.kafka.barnabas.dev_KafkaCluster: &health |
    local status = obj.status or {}
    local found = {}
    for _, condition in ipairs(status.conditions or {}) do
      found[condition.type] = condition
    end
    local function holds(type)
      return found[type] ~= nil and found[type].status == "True"
    end
    -- Deliberate holds and background work, which must not block a sync.
    local unbounded = {
      AwaitingApproval = true, ChangingBrokers = true, MovingReplicas = true,
      OutsideMaintenanceWindow = true, Paused = true,
    }
    local stopped = {Hibernated = true, Suspended = true}
    local busy = holds("Reconciling") and not unbounded[found.Reconciling.reason or ""]
    local health = {status = "Progressing", message = "waiting for the operator"}
    if found.Ready ~= nil and status.observedGeneration == obj.metadata.generation then
      health.message = found.Ready.message
      if holds("Stalled") then
        health.status = "Degraded"
      elseif holds("Reconciling") and stopped[found.Reconciling.reason or ""] then
        health.status = "Healthy"
      elseif (holds("Ready") or found.Ready.reason == "Hibernated") and not busy then
        health.status = "Healthy"
      end
    end
    return health
  resource.customizations.health.kafka.barnabas.dev_KafkaClusterLink: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaConnect: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaConnector: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaMirror: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaSchema: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaTenant: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaTopic: *health
  resource.customizations.health.kafka.barnabas.dev_KafkaUser: *health
