apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "operator.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  {{- if not .Values.leaderElection }}
  {{- if gt (int .Values.replicas) 1 }}
  {{- fail "replicas above 1 need leaderElection: true, or several operators would reconcile concurrently" }}
  {{- end }}
  # Without leader election, the old and new operator pods must not overlap.
  strategy:
    type: Recreate
    rollingUpdate: null
  {{- end }}
  selector:
    matchLabels:
      {{- include "operator.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "operator.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ .Release.Name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 20
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- include "operator.podSecurity" . | nindent 8 }}
      containers:
      - name: operator
        image: {{ include "operator.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - run
        - --json
        - --broker-image={{ include "operator.brokerImage" . }}
        {{- with .Values.watchNamespaces }}
        - --namespaces={{ join "," . }}
        {{- end }}
        {{- with .Values.tenantNamespaces }}
        - --tenant-namespaces={{ join "," . }}
        {{- end }}
        {{- if .Values.assignedUsers }}
        - --assigned-users
        {{- end }}
        {{- if not (has (toString .Values.clientDnsCacheSeconds) (list "60" "<nil>")) }}
        - --client-dns-cache-seconds={{ .Values.clientDnsCacheSeconds }}
        {{- end }}
        - --lease-name={{ .Release.Name }}
        {{- if not .Values.leaderElection }}
        - --no-leader-election
        {{- end }}
        env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        # Not flags, which an operator pinned to an earlier image.tag would reject.
        - name: BARNABAS_CONNECT_IMAGE
          value: {{ include "operator.connectImage" . | quote }}
        {{- with .Values.monitoring.scraperNamespaces }}
        - name: BARNABAS_SCRAPER_NAMESPACES
          value: {{ join "," . | quote }}
        {{- end }}
        {{- if .Values.networkPolicy }}
        - name: BARNABAS_METRICS_POLICY
          value: {{ .Release.Name }}-scrapers
        {{- end }}
        {{- range $name, $seconds := include "operator.lease" . | fromYaml }}
        - name: BARNABAS_LEASE_{{ snakecase $name | upper }}
          value: {{ quote $seconds }}
        {{- end }}
        ports:
        - name: http
          containerPort: 8080
        livenessProbe:
          httpGet: {path: /livez, port: http}
          periodSeconds: 10
          timeoutSeconds: 5
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 2
        resources:
          {{- toYaml .Values.resources | nindent 10 }}
        securityContext:
          {{- include "operator.containerSecurity" . | nindent 10 }}
      {{- with include "operator.deploymentScheduling" . | trim }}
      {{- . | nindent 6 }}
      {{- end }}
