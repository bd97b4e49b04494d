{{- /*
User-facing RBAC roles. Kubernetes aggregates `view` into `edit`, and `edit` into `admin`.
*/ -}}
{{- if not .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-view
  labels:
    {{- include "operator.labels" . | nindent 4 }}
    {{- if .Values.aggregateClusterRoles }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    {{- end }}
rules:
- apiGroups: [kafka.barnabas.dev]
  resources:
  - kafkaclusterlinks
  - kafkaclusters
  - kafkaconnectors
  - kafkaconnects
  - kafkamirrors
  - kafkaschemas
  - kafkatenants
  - kafkatopics
  - kafkausers
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-edit
  labels:
    {{- include "operator.labels" . | nindent 4 }}
    {{- if .Values.aggregateClusterRoles }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    {{- end }}
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaschemas, kafkatopics, kafkausers]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-connect
  labels:
    {{- include "operator.labels" . | nindent 4 }}
    {{- if .Values.aggregateClusterRoles }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    {{- end }}
# A separate role, because a KafkaConnect runs images and reads Secrets of its namespace. The
# built-in `edit` already allows both.
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaconnectors, kafkaconnects, kafkamirrors]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaconnectors/scale, kafkaconnects/scale]
  verbs: [get, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-clusters
  labels:
    {{- include "operator.labels" . | nindent 4 }}
# Not aggregated into `admin`: a KafkaTenant affects other namespaces, and a KafkaCluster causes the
# operator to create TLSRoutes, which `admin` may not create.
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusterlinks, kafkaclusters, kafkatenants]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
{{- end }}
