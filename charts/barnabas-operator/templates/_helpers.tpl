{{- define "operator.labels" -}}
{{ include "operator.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "operator.selector" -}}
app.kubernetes.io/name: barnabas-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "operator.rules" -}}
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusters, kafkaconnectors, kafkaconnects, kafkamirrors, kafkatenants]
  verbs: [get, list, watch]
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusterlinks, kafkaschemas]
  verbs: [get, list, watch, patch]
# The operator creates the user and the internal topics of KafkaConnects and KafkaMirrors.
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkatopics, kafkausers]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [kafka.barnabas.dev]
  resources:
  - kafkaclusterlinks/status
  - kafkaclusters/status
  - kafkaconnectors/status
  - kafkaconnects/status
  - kafkamirrors/status
  - kafkaschemas/status
  - kafkatenants/status
  - kafkatopics/status
  - kafkausers/status
  verbs: [patch]
# Namespace labels, which KafkaTenants select on.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
# Some clusters require the delete permission to restore an owner reference.
- apiGroups: [""]
  resources: [services, configmaps, serviceaccounts]
  verbs: [get, list, watch, create, patch, delete]
# Certificates, and passwords of KafkaUsers. Creating Secrets or workloads gives the permissions of
# every ServiceAccount in a namespace: as a ClusterRole, these rules amount to cluster-admin.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, create, patch, delete]
- apiGroups: [gateway.networking.k8s.io]
  resources: [tlsroutes]
  verbs: [get, list, create, patch, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, patch, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, patch, delete]
# The pod that checks a backup prints its encrypted CA keys.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [""]
  resources: [events]
  verbs: [list]
{{- end }}

{{- /* The permissions in a namespace that holds only topics, users and schemas. */ -}}
{{- define "operator.tenantRules" -}}
# The operator lists these kinds in every watched namespace before it reconciles topics and users.
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusters, kafkatenants]
  verbs: [get, list, watch]
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaschemas, kafkatopics, kafkausers]
  verbs: [get, list, watch, patch]
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaschemas/status, kafkatenants/status, kafkatopics/status, kafkausers/status]
  verbs: [patch]
# The labels of this namespace, which KafkaTenants select.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
# The text of KafkaSchemas with schemaFrom.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get]
# The credentials of KafkaUsers.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end }}

{{- /* The namespaces with a Role, separated by commas; empty with a ClusterRole. */ -}}
{{- define "operator.namespaces" -}}
{{- if and .Values.tenantNamespaces (not .Values.watchNamespaces) }}
{{- fail "tenantNamespaces needs watchNamespaces: list the namespaces of the KafkaClusters there" }}
{{- end }}
{{- concat (.Values.watchNamespaces | default list) (.Values.tenantNamespaces | default list) | uniq | join "," }}
{{- end }}

{{- /* A default image, moved to global.imageRegistry if that is enabled. */ -}}
{{- define "operator.published" -}}
{{- $host := "^(localhost|[^/]*[.:][^/]*)/" }}
{{- $registry := (.values.global).imageRegistry }}
{{- if and .values.image.useGlobalRegistry $registry }}
{{- printf "%s/%s" (trimSuffix "/" $registry) (regexReplaceAll $host .image "") }}
{{- else }}
{{- .image }}
{{- end }}
{{- end }}

{{- define "operator.image" -}}
{{- $repository := .Values.image.repository }}
{{- if eq $repository "localhost/barnabas/operator" }}
{{- $repository = include "operator.published" (dict "image" $repository "values" .Values) }}
{{- end }}
{{- printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{- define "operator.brokerImage" -}}
{{- $published := printf "localhost/barnabas/broker:%s" .Chart.AppVersion }}
{{- $published = include "operator.published" (dict "image" $published "values" .Values) }}
{{- .Values.brokerImage | default $published }}
{{- end }}

{{- /* `helm upgrade --reuse-values` from an earlier chart leaves .Values.connectImage unset. */ -}}
{{- define "operator.connectImage" -}}
{{- $published := include "operator.published" (dict "image" "docker.io/apache/kafka:4.3.1" "values" .Values) }}
{{- .Values.connectImage | default $published }}
{{- end }}

{{- define "operator.podSecurity" -}}
runAsNonRoot: true
{{- if not .Values.assignedUsers }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "operator.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* The scheduling fields of a pod. The argument holds their values. */ -}}
{{- define "operator.scheduling" -}}
{{- range $field := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- with index $ $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
Adds what lets the operator survive its node. These are no defaults in values.yaml, which a user's
list and `helm upgrade --reuse-values` would replace.
*/ -}}
{{- define "operator.deploymentScheduling" -}}
{{- $tolerations := .Values.tolerations | default list }}
{{- /* Without a Lease, nothing stops the pod on a lost node from working beside its successor. */ -}}
{{- if .Values.leaderElection }}
{{- range $taint := list "node.kubernetes.io/not-ready" "node.kubernetes.io/unreachable" }}
{{- $isCovered := false }}
{{- range $.Values.tolerations }}
{{- if and (eq (.key | default $taint) $taint) (eq (.effect | default "NoExecute") "NoExecute") }}
{{- $isCovered = true }}
{{- end }}
{{- end }}
{{- if not $isCovered }}
{{- $tolerations = append $tolerations (dict "key" $taint "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" 15) }}
{{- end }}
{{- end }}
{{- end }}
{{- $affinity := .Values.affinity | default dict | deepCopy }}
{{- /* A single pod would avoid only its predecessor, at the expense of the node affinity. */ -}}
{{- if and (gt (int .Values.replicas) 1) (not (hasKey $affinity "podAntiAffinity")) }}
{{- $selector := dict "matchLabels" (include "operator.selector" . | fromYaml) }}
{{- $term := dict "weight" 100 "podAffinityTerm" (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector) }}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list $term)) }}
{{- end }}
{{- $fields := pick .Values "nodeSelector" "priorityClassName" }}
{{- include "operator.scheduling" (merge $fields (dict "tolerations" $tolerations "affinity" $affinity)) }}
{{- end }}

{{- /* `helm upgrade --reuse-values` from an earlier chart leaves .Values.lease unset. */ -}}
{{- define "operator.lease" -}}
{{- $defaults := dict "durationSeconds" 15 "renewDeadlineSeconds" 12 "renewIntervalSeconds" 2 }}
{{- $lease := mergeOverwrite $defaults (.Values.lease | default dict) }}
{{- if ge (int $lease.renewDeadlineSeconds) (int $lease.durationSeconds) }}
{{- fail "lease.renewDeadlineSeconds must be less than lease.durationSeconds, or two operators could act at once" }}
{{- end }}
{{- if gt (mul 2 $lease.renewIntervalSeconds) (int $lease.renewDeadlineSeconds) }}
{{- fail "lease.renewIntervalSeconds must be at most half of lease.renewDeadlineSeconds" }}
{{- end }}
{{- toYaml $lease }}
{{- end }}

{{- /* Annotations of a post-delete hook. The argument is the hook weight. */ -}}
{{- define "operator.postDeleteHook" -}}
helm.sh/hook: post-delete
helm.sh/hook-weight: {{ . | quote }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
{{- end }}

{{- /* The pod that removes the finalizers of topics, users and schemas. */ -}}
{{- define "operator.releasePod" -}}
metadata:
  labels:
    app.kubernetes.io/name: {{ .Release.Name }}-release
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  restartPolicy: OnFailure
  serviceAccountName: {{ .Release.Name }}-release
  automountServiceAccountToken: true
  enableServiceLinks: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- include "operator.podSecurity" . | nindent 4 }}
  containers:
  - name: release-topics
    image: {{ include "operator.image" . }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    args:
    - release-topics
    {{- with include "operator.namespaces" . }}
    - --namespaces={{ . }}
    {{- end }}
    {{- if .Values.leaderElection }}
    - --lease-namespace={{ .Release.Namespace }}
    - --lease-name={{ .Release.Name }}
    {{- end }}
    resources:
      {{- toYaml .Values.resources | nindent 6 }}
    securityContext:
      {{- include "operator.containerSecurity" . | nindent 6 }}
  {{- with include "operator.scheduling" .Values | trim }}
  {{- . | nindent 2 }}
  {{- end }}
{{- end }}
