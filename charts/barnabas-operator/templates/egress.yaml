{{- $name := printf "%s-egress" .Release.Name }}
{{- $labels := include "operator.selector" . | fromYaml }}
{{- if include "operator.needsEgress" (dict "root" . "name" $name "labels" $labels) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $labels | nindent 6 }}
  policyTypes: [Egress]
  egress:
  {{- include "operator.baseEgress" . | nindent 2 }}
  # Admin requests and diagnostics.
  - ports:
    - {protocol: TCP, port: 9091}
    - {protocol: TCP, port: 8080}
    to:
    - podSelector:
        matchExpressions:
        - {key: kafka.barnabas.dev/cluster, operator: Exists}
      {{- include "operator.watchedNamespaceSelector" . | nindent 6 }}
  # The REST API of Kafka Connect workers.
  - ports:
    - {protocol: TCP, port: 8083}
    to:
    - podSelector:
        matchExpressions:
        - {key: kafka.barnabas.dev/connect, operator: Exists}
      {{- include "operator.watchedNamespaceSelector" . | nindent 6 }}
{{- end }}
{{- $name = printf "%s-release" .Release.Name }}
{{- $labels = dict "app.kubernetes.io/name" $name }}
{{- if include "operator.needsEgress" (dict "root" . "name" $name "labels" $labels) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
  annotations:
    {{- include "operator.postDeleteHook" "-1" | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $labels | nindent 6 }}
  policyTypes: [Egress]
  egress:
  {{- include "operator.baseEgress" . | nindent 2 }}
{{- end }}
