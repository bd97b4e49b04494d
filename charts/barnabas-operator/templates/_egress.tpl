{{- /* Non-empty if the label selector .selector matches .labels. */ -}}
{{- define "operator.selects" -}}
{{- $matches := true }}
{{- range $key, $value := .selector.matchLabels }}
  {{- $matches = and $matches (hasKey $.labels $key) (eq (get $.labels $key) $value) }}
{{- end }}
{{- range .selector.matchExpressions }}
  {{- $found := hasKey $.labels .key }}
  {{- if .values }}
    {{- $found = and $found (has (get $.labels .key) .values) }}
  {{- end }}
  {{- $matches = and $matches (eq $found (has .operator (list "In" "Exists"))) }}
{{- end }}
{{- if $matches }}true{{ end }}
{{- end }}

{{- /*
Non-empty if the pods with .labels get the egress policy .name. The first egress policy that selects
a pod blocks all traffic that it does not list, so `auto` never creates the first one.
`helm upgrade --reuse-values` from an earlier chart leaves .Values.egress unset.
*/ -}}
{{- define "operator.needsEgress" -}}
{{- $values := .root.Values }}
{{- $mode := ($values.egress).mode | default "auto" }}
{{- if and $values.networkPolicy (eq $mode "always") }}true
{{- else if and $values.networkPolicy (eq $mode "auto") }}
  {{- $labels := merge (dict) .labels ($values.podLabels | default dict) }}
  {{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" .root.Release.Namespace "").items }}
    {{- if and (ne .metadata.name $.name) (has "Egress" .spec.policyTypes) }}
      {{- include "operator.selects" (dict "selector" (.spec.podSelector | default dict) "labels" $labels) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* Egress rules for DNS and the API server, whose address is a DNS name on some platforms. */ -}}
{{- define "operator.baseEgress" -}}
# No selector matches a resolver on the host network, such as NodeLocal DNSCache.
- ports:
  - {protocol: UDP, port: 53}
  - {protocol: TCP, port: 53}
- ports:
  - {protocol: UDP, port: 5353}
  - {protocol: TCP, port: 5353}
  to:
  - namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: openshift-dns}
- ports:
  {{- range (.Values.egress).apiServerPorts | default (list 443 6443 8443) }}
  - {protocol: TCP, port: {{ int . }}}
  {{- end }}
  {{- with (.Values.egress).apiServerCIDRs }}
  to:
  {{- range . }}
  - ipBlock: {cidr: {{ quote . }}}
  {{- end }}
  {{- end }}
{{- end }}

{{- /* Selects the namespaces in which the operator runs pods. */ -}}
{{- define "operator.watchedNamespaceSelector" -}}
{{- with .Values.watchNamespaces -}}
namespaceSelector:
  matchExpressions:
  - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
{{- else -}}
namespaceSelector: {}
{{- end }}
{{- end }}
