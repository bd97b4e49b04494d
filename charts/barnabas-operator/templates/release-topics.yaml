{{- /*
Runs after the operator is deleted, because a running operator would restore the finalizers. The Job
has a one-minute deadline, and its failure does not block uninstallation.

`helm template`, Kustomize and similar tools ignore hooks and create these objects immediately, so
the Job does nothing while an operator holds the Lease. Jobs are immutable, so a changed Job gets a
new name.
*/ -}}
{{- $name := printf "%s-release" .Release.Name }}
{{- $pod := include "operator.releasePod" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "-1" | nindent 4 }}
automountServiceAccountToken: false
---
{{- range include "operator.namespaces" . | splitList "," }}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ empty . | ternary "ClusterRole" "Role" }}
metadata:
  name: {{ $name }}
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "operator.labels" $ | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "-1" | nindent 4 }}
rules:
- apiGroups: [kafka.barnabas.dev]
  resources: [kafkaclusterlinks, kafkaschemas, kafkatopics, kafkausers]
  verbs: [get, list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ empty . | ternary "ClusterRoleBinding" "RoleBinding" }}
metadata:
  name: {{ $name }}
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "operator.labels" $ | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "-1" | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ empty . | ternary "ClusterRole" "Role" }}
  name: {{ $name }}
subjects:
- kind: ServiceAccount
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
---
{{- end }}
{{- if .Values.leaderElection }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "-1" | nindent 4 }}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [{{ .Release.Name }}]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "-1" | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-lease
subjects:
- kind: ServiceAccount
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name | trunc 54 | trimSuffix "-" }}-{{ $pod | sha256sum | trunc 8 }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "0" | nindent 4 }}
spec:
  activeDeadlineSeconds: 60
  ttlSecondsAfterFinished: 60
  template:
    {{- $pod | nindent 4 }}
