# Rules for Prometheus. docs/alerts.md says what to do about each alert. None of them fires because
# the operator restarts the nodes of a cluster one after the other.
groups:
- name: kafka-data
  rules:
  - alert: KafkaOfflinePartitions
    expr: max by (namespace, kafka_barnabas_dev_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $value }} partitions of {{ $labels.kafka_barnabas_dev_cluster }} have no leader'
      runbook_url: docs/alerts.md#kafkaofflinepartitions
  - alert: KafkaUnderMinIsr
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: '{{ $value }} partitions of {{ $labels.kafka_barnabas_dev_cluster }} refuse records with acks=all'
      runbook_url: docs/alerts.md#kafkaunderminisr
  - alert: KafkaUnderReplicated
    # During a rolling update some replica is always behind, and fewer and fewer nodes have to be
    # restarted.
    expr: |
      sum by (namespace, kafka_barnabas_dev_cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
      unless on (namespace, kafka_barnabas_dev_cluster)
        label_replace(changes(barnabas_nodes_to_restart[15m]) > 0, "kafka_barnabas_dev_cluster", "$1", "cluster", "(.*)")
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value }} partitions of {{ $labels.kafka_barnabas_dev_cluster }} lack replicas in sync'
      runbook_url: docs/alerts.md#kafkaunderreplicated
  - alert: KafkaUncleanElection
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m])) > 0
    labels: {severity: critical}
    annotations:
      summary: 'Acknowledged records of {{ $labels.kafka_barnabas_dev_cluster }} may be lost'
      runbook_url: docs/alerts.md#kafkauncleanelection
  - alert: KafkaLogDirOffline
    expr: max by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_log_logmanager_offlinelogdirectorycount) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'A disk of {{ $labels.pod }} failed'
      runbook_url: docs/alerts.md#kafkalogdiroffline
  - alert: KafkaDiskFull
    expr: max by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_log_logmanager_fulllogdirectorycount) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.pod }} refuses records because its disk is full'
      runbook_url: docs/alerts.md#kafkadiskfull
  - alert: KafkaDiskFillsUp
    # The claim of a node is named after its pod, which may be away for a while.
    expr: |
      predict_linear(kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"data-.+"}[6h], 3 * 86400) < 0
      and kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes < 0.4
      and on (namespace, persistentvolumeclaim)
        label_replace(max_over_time(up{kafka_barnabas_dev_cluster!=""}[1h]), "persistentvolumeclaim", "data-$1", "pod", "(.*)")
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'The disk {{ $labels.persistentvolumeclaim }} is full in three days if it goes on like this'
      runbook_url: docs/alerts.md#kafkadiskfillsup
- name: kafka-nodes
  rules:
  - alert: KafkaNoActiveController
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (kafka_controller_kafkacontroller_activecontrollercount) != 1
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.kafka_barnabas_dev_cluster }} has {{ $value }} active controllers, not one'
      runbook_url: docs/alerts.md#kafkanoactivecontroller
  - alert: KafkaNodeDown
    expr: up{kafka_barnabas_dev_cluster!=""} == 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.pod }} does not answer'
      runbook_url: docs/alerts.md#kafkanodedown
  - alert: KafkaNodeRestarts
    expr: resets(process_cpu_seconds_total{kafka_barnabas_dev_cluster!=""}[1h]) > 2
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.pod }} has ended {{ $value }} times within an hour'
      runbook_url: docs/alerts.md#kafkanoderestarts
  - alert: KafkaMetadataBehind
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster) (kafka_server_raftmetrics_high_watermark)
      - on (namespace, kafka_barnabas_dev_cluster) group_right ()
        max by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_server_raftmetrics_log_end_offset)
      > 1000
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.pod }} lacks {{ $value }} records of the metadata'
      runbook_url: docs/alerts.md#kafkametadatabehind
- name: kafka-clients
  rules:
  - alert: KafkaProduceErrors
    expr: |
      sum by (namespace, kafka_barnabas_dev_cluster) (rate(kafka_server_brokertopicmetrics_failedproducerequests_total{topic=""}[10m]))
      / sum by (namespace, kafka_barnabas_dev_cluster) (rate(kafka_server_brokertopicmetrics_totalproducerequests_total{topic=""}[10m]))
      > 0.02
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value | humanizePercentage }} of the produce requests to {{ $labels.kafka_barnabas_dev_cluster }} fail'
      runbook_url: docs/alerts.md#kafkaproduceerrors
  - alert: KafkaProduceSlow
    expr: |
      histogram_quantile(0.99, sum by (namespace, kafka_barnabas_dev_cluster, le) (rate(kafka_network_requestmetrics_totaltimems_bucket{request="Produce"}[10m])))
      > 1000
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'One of 100 produce requests to {{ $labels.kafka_barnabas_dev_cluster }} takes longer than a second'
      runbook_url: docs/alerts.md#kafkaproduceslow
  - alert: KafkaHandlersBusy
    expr: min by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent) < 0.2
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The threads of {{ $labels.pod }} that serve clients are hardly ever idle'
      runbook_url: docs/alerts.md#kafkahandlersbusy
  - alert: KafkaConsumerLagGrows
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds) > 600
      and deriv(max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds)[15m:1m]) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}, and falls back'
      runbook_url: docs/alerts.md#kafkaconsumerlaggrows
  - alert: KafkaConsumerStuck
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_sum) > 0
      and changes(max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_current_offset_sum)[15m:1m]) == 0
      and on (namespace, kafka_barnabas_dev_cluster, consumergroup)
        max by (namespace, kafka_barnabas_dev_cluster, consumergroup) (kafka_consumergroup_members) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The group {{ $labels.consumergroup }} has members, and commits nothing in {{ $labels.topic }}'
      runbook_url: docs/alerts.md#kafkaconsumerstuck
  - alert: KafkaTransactionsTimeOut
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (increase(kafka_server_transaction_coordinator_metrics_transaction_timeout_count[30m])) > 10
    labels: {severity: warning}
    annotations:
      summary: '{{ $value | humanize }} transactions of {{ $labels.kafka_barnabas_dev_cluster }} were open for too long and were aborted'
      runbook_url: docs/alerts.md#kafkatransactionstimeout
  - alert: KafkaClientsThrottled
    expr: sum by (namespace, kafka_barnabas_dev_cluster, user) (rate(kafka_server_request_throttle_time_ms_total[15m])) > 500
    for: 15m
    labels: {severity: info}
    annotations:
      summary: 'Quotas of {{ $labels.kafka_barnabas_dev_cluster }} keep the clients of {{ $labels.user }} waiting'
      runbook_url: docs/alerts.md#kafkaclientsthrottled
- name: kafka-operator
  rules:
  - alert: KafkaResourceStalled
    expr: barnabas_resource_condition{type="Stalled"} == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kind }} {{ $labels.name }} needs somebody to change something'
      runbook_url: docs/alerts.md#kafkaresourcestalled
  - alert: KafkaResourceNotReady
    # Some KafkaUsers wait for the end of a rolling update, maybe of a cluster in another namespace.
    expr: |
      barnabas_resource_condition{type="Ready"} == 0
      unless ignoring (type) barnabas_resource_condition{type="Stalled"} == 1
      unless (
        barnabas_resource_condition{kind="KafkaUser", type="Ready"}
        and on () changes(barnabas_nodes_to_restart[15m]) > 0
      )
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kind }} {{ $labels.name }} is not ready'
      runbook_url: docs/alerts.md#kafkaresourcenotready
  - alert: KafkaCertificateExpires
    # Those of listeners are made by others, who often replace them 30 days before their end.
    expr: |
      barnabas_certificate_days_left{listener=""} < 90
      or barnabas_certificate_days_left{listener!=""} < 14
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: 'The certificate of {{ $labels.kind }} {{ $labels.name }}{{ with $labels.listener }}, listener {{ . }},{{ end }} ends in {{ $value | humanize }} days and was not replaced'
      runbook_url: docs/alerts.md#kafkacertificateexpires
  - alert: KafkaOperatorFails
    expr: sum by (kind) (increase(barnabas_operator_failures_total[15m])) > 5
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The operator has failed {{ $value | humanize }} times at {{ $labels.kind }} within 15 minutes'
      runbook_url: docs/alerts.md#kafkaoperatorfails
  - alert: KafkaOperatorDown
    expr: absent(barnabas_operator_leader == 1)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'No operator acts: clusters run, but nobody looks after them'
      runbook_url: docs/alerts.md#kafkaoperatordown
