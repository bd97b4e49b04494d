# Prometheus alerting rules. See docs/alerts.md for the runbooks. A rolling restart by the operator
# triggers none of them.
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
      summary: '{{ $value }} partitions of {{ $labels.kafka_barnabas_dev_cluster }} reject writes with acks=all'
      runbook_url: docs/alerts.md#kafkaunderminisr
  - alert: KafkaUnderReplicated
    # Suppressed while a rolling update makes progress, because some replica is always behind then.
    expr: |
      sum by (namespace, kafka_barnabas_dev_cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
      unless on (namespace, kafka_barnabas_dev_cluster)
        label_replace(changes(barnabas_nodes_to_restart[15m]) > 0, "kafka_barnabas_dev_cluster", "$1", "cluster", "(.*)")
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value }} partitions of {{ $labels.kafka_barnabas_dev_cluster }} are under-replicated'
      runbook_url: docs/alerts.md#kafkaunderreplicated
  - alert: KafkaUncleanElection
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m])) > 0
    labels: {severity: critical}
    annotations:
      summary: 'Acknowledged records of {{ $labels.kafka_barnabas_dev_cluster }} may be lost'
      runbook_url: docs/alerts.md#kafkauncleanelection
  - alert: KafkaRecordsLost
    expr: max by (namespace, kafka_barnabas_dev_cluster) (barnabas_lost_offset_ranges) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'No replica of {{ $labels.kafka_barnabas_dev_cluster }} has an intact copy of some records'
      runbook_url: docs/alerts.md#kafkarecordslost
  - alert: KafkaRepairStalled
    # Also fires for lost records, which must not hide a stalled repair of another replica.
    expr: max by (namespace, kafka_barnabas_dev_cluster, pod) (barnabas_damaged_replicas) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.pod }} cannot repair its damaged replicas'
      runbook_url: docs/alerts.md#kafkarepairstalled
  - alert: KafkaDamageFound
    # `increase` misses the damage that a new pod finds before its first scrape.
    expr: |
      sum by (namespace, kafka_barnabas_dev_cluster, pod) (
        increase(barnabas_damage_found_total[1h]) > 0
        or (barnabas_damage_found_total > 0 unless barnabas_damage_found_total offset 1h)
      )
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.pod }} found damaged data on its volume'
      runbook_url: docs/alerts.md#kafkadamagefound
  - alert: KafkaLogDirOffline
    expr: max by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_log_logmanager_offlinelogdirectorycount) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'A log directory of {{ $labels.pod }} is offline'
      runbook_url: docs/alerts.md#kafkalogdiroffline
  - alert: KafkaDiskFull
    expr: max by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_log_logmanager_fulllogdirectorycount) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.pod }} rejects writes because its volume is full'
      runbook_url: docs/alerts.md#kafkadiskfull
  - alert: KafkaDiskNearlyFull
    # The logs take 80% of the room that they can have, or 3% of the file system is left. The used
    # share would mislead where the volume is a directory of the host.
    expr: |
      sum by (namespace, kafka_barnabas_dev_cluster, pod) (barnabas_log_dir_free_bytes)
        < sum by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_log_log_size{topic!=""}) / 4
      or min by (namespace, kafka_barnabas_dev_cluster, pod) (barnabas_log_dir_free_bytes / barnabas_log_dir_capacity_bytes) < 0.03
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The volume of {{ $labels.pod }} is nearly full'
      runbook_url: docs/alerts.md#kafkadisknearlyfull
  - alert: KafkaDiskFillsUp
    # A node's PVC is named after its pod, which may be temporarily absent.
    expr: |
      predict_linear(kubelet_volume_stats_available_bytes{persistentvolumeclaim=~"data-.+"}[6h], 3 * 86400) < 0
      and kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes < 0.4
      and on (namespace, persistentvolumeclaim)
        label_replace(max_over_time(up{kafka_barnabas_dev_cluster!=""}[1h]), "persistentvolumeclaim", "data-$1", "pod", "(.*)")
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'PVC {{ $labels.persistentvolumeclaim }} is predicted to fill up within three days'
      runbook_url: docs/alerts.md#kafkadiskfillsup
- name: kafka-bucket
  rules:
  - alert: KafkaBucketUnusable
    expr: min by (namespace, kafka_barnabas_dev_cluster, pod) (barnabas_tiered_storage_bucket_ready) == 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.pod }} cannot use its bucket'
      runbook_url: docs/alerts.md#kafkabucketunusable
  - alert: KafkaUploadsStalled
    expr: max by (namespace, kafka_barnabas_dev_cluster, topic, partition) (barnabas_tiered_storage_stalled_seconds) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Uploads of {{ $labels.topic }}-{{ $labels.partition }} have been stalled for {{ $value | humanizeDuration }}'
      runbook_url: docs/alerts.md#kafkauploadsstalled
  - alert: KafkaBackupOverdue
    expr: |
      min by (namespace, kafka_barnabas_dev_cluster) (barnabas_backup_age_seconds and barnabas_backup_enabled == 1)
      > 3 * max by (namespace, kafka_barnabas_dev_cluster) (barnabas_backup_interval_seconds)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kafka_barnabas_dev_cluster }} has no backup of the last {{ $value | humanizeDuration }}'
      runbook_url: docs/alerts.md#kafkabackupoverdue
  # The read-back pauses for up to 33 intervals after a large segment.
  - alert: KafkaBackupUnverified
    expr: |
      min by (namespace, kafka_barnabas_dev_cluster) (barnabas_backup_verified_age_seconds and barnabas_backup_enabled == 1)
      > (
        3 * max by (namespace, kafka_barnabas_dev_cluster) (barnabas_backup_interval_seconds
          and (barnabas_backup_damaged_objects > 0 or increase(barnabas_backup_verify_errors_total[15m]) > 0))
        or 40 * max by (namespace, kafka_barnabas_dev_cluster) (barnabas_backup_interval_seconds)
      )
    for: 20m
    labels: {severity: warning}
    annotations:
      summary: 'No backup of {{ $labels.kafka_barnabas_dev_cluster }} has passed its read-back for {{ $value | humanizeDuration }}'
      runbook_url: docs/alerts.md#kafkabackupunverified
  - alert: KafkaBucketDamaged
    expr: max by (namespace, kafka_barnabas_dev_cluster) (barnabas_bucket_damaged_objects and barnabas_backup_enabled == 1) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The bucket of {{ $labels.kafka_barnabas_dev_cluster }} has {{ $value }} missing or corrupt objects'
      runbook_url: docs/alerts.md#kafkabucketdamaged
  # A scan that only misses objects is repeated after an hour.
  - alert: KafkaSweepFailing
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (increase(barnabas_sweeper_errors_total[90m])) > 0
    for: 2h
    labels: {severity: warning}
    annotations:
      summary: 'The cleanup of the bucket of {{ $labels.kafka_barnabas_dev_cluster }} keeps failing'
      runbook_url: docs/alerts.md#kafkasweepfailing
  - alert: KafkaLogsRewound
    expr: max by (namespace, kafka_barnabas_dev_cluster) (barnabas_backup_rewound_topics and barnabas_backup_enabled == 1) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Topics of {{ $labels.kafka_barnabas_dev_cluster }} have lost records that only an earlier backup has'
      runbook_url: docs/alerts.md#kafkalogsrewound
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
      summary: '{{ $labels.pod }} is unreachable'
      runbook_url: docs/alerts.md#kafkanodedown
  - alert: KafkaNodeRestarts
    expr: resets(process_cpu_seconds_total{kafka_barnabas_dev_cluster!=""}[1h]) > 2
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.pod }} restarted {{ $value }} times in the last hour'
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
      summary: '{{ $labels.pod }} is {{ $value }} records behind in the metadata log'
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
      summary: 'The p99 produce latency of {{ $labels.kafka_barnabas_dev_cluster }} exceeds one second'
      runbook_url: docs/alerts.md#kafkaproduceslow
  - alert: KafkaHandlersBusy
    expr: min by (namespace, kafka_barnabas_dev_cluster, pod) (kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent) < 0.2
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The request handlers of {{ $labels.pod }} are less than 20% idle'
      runbook_url: docs/alerts.md#kafkahandlersbusy
  - alert: KafkaConsumerLagGrows
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds) > 600
      and deriv(max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds)[15m:1m]) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'Group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}, and the lag is growing'
      runbook_url: docs/alerts.md#kafkaconsumerlaggrows
  - alert: KafkaConsumerStuck
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_sum) > 0
      and changes(max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_current_offset_sum)[15m:1m]) == 0
      and on (namespace, kafka_barnabas_dev_cluster, consumergroup)
        max by (namespace, kafka_barnabas_dev_cluster, consumergroup) (kafka_consumergroup_members) > 0
      unless max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_lag_seconds) == 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'Group {{ $labels.consumergroup }} has members but is not committing offsets for {{ $labels.topic }}'
      runbook_url: docs/alerts.md#kafkaconsumerstuck
  - alert: KafkaConsumerLagUnknown
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_uncommitted_partitions) > 0
      unless max by (namespace, kafka_barnabas_dev_cluster, consumergroup, topic) (kafka_consumergroup_current_offset_sum) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'Group {{ $labels.consumergroup }} subscribes to {{ $labels.topic }} but has never committed an offset'
      runbook_url: docs/alerts.md#kafkaconsumerlagunknown
  - alert: KafkaDeadLettersBlocked
    expr: sum by (namespace, kafka_barnabas_dev_cluster, group) (rate(kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total[2m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'Share group {{ $labels.group }} cannot write to its dead-letter topic'
      runbook_url: docs/alerts.md#kafkadeadlettersblocked
  - alert: KafkaTransactionsTimeOut
    expr: sum by (namespace, kafka_barnabas_dev_cluster) (increase(kafka_server_transaction_coordinator_metrics_transaction_timeout_count[30m])) > 10
    labels: {severity: warning}
    annotations:
      summary: '{{ $value | humanize }} transactions of {{ $labels.kafka_barnabas_dev_cluster }} timed out and were aborted'
      runbook_url: docs/alerts.md#kafkatransactionstimeout
  - alert: KafkaClientsThrottled
    expr: sum by (namespace, kafka_barnabas_dev_cluster, user) (rate(kafka_server_request_throttle_time_ms_total[15m])) > 500
    for: 15m
    labels: {severity: info}
    annotations:
      summary: 'Quotas of {{ $labels.kafka_barnabas_dev_cluster }} are throttling the clients of {{ $labels.user }}'
      runbook_url: docs/alerts.md#kafkaclientsthrottled
  - alert: KafkaTenantNearLimit
    # The excluded limits add up retention configs, which a tenant can allocate fully without harm.
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, tenant, limit) (
        barnabas_tenant_usage{limit!~"storageBytes|remoteStorageBytes"} / (barnabas_tenant_limit > 0)
      ) >= 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'Tenant {{ $labels.tenant }} of {{ $labels.kafka_barnabas_dev_cluster }} uses {{ $value | humanizePercentage }} of its {{ $labels.limit }} limit'
      runbook_url: docs/alerts.md#kafkatenantnearlimit
- name: kafka-connect
  rules:
  - alert: KafkaConnectWorkersDown
    # Suppressed while a rolling update makes progress and other workers are ready.
    expr: |
      barnabas_connect_workers{state="ready"} < ignoring (state) barnabas_connect_workers{state="expected"}
      unless on (namespace, name) barnabas_resource_hibernated{kind="KafkaConnect"}
      unless ignoring (state) (
        barnabas_connect_workers{state="ready"} > 0
        and ignoring (state) changes(barnabas_connect_workers{state="updated"}[10m]) > 0
      )
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'KafkaConnect {{ $labels.name }} is missing workers: {{ $value }} are ready'
      runbook_url: docs/alerts.md#kafkaconnectworkersdown
  - alert: KafkaConnectorFailed
    # The range bridges automatic restarts, after which a task runs briefly before it fails again.
    expr: max_over_time(barnabas_connector_failed[2m]) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kind }} {{ $labels.name }} or one of its tasks has failed'
      runbook_url: docs/alerts.md#kafkaconnectorfailed
  - alert: KafkaConnectorLagGrows
    # The lag is updated in steps of a fifth, hence the long range. Without running tasks, the
    # connector is paused, stopped or covered by another alert.
    expr: |
      barnabas_connector_lag_records > 1000
      and delta(barnabas_connector_lag_records[2h]) > 0
      and resets(barnabas_connector_lag_records[15m]) == 0
      and ignoring (state) barnabas_connector_tasks{state="running"} > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kind }} {{ $labels.name }} is {{ $value | humanize }} records behind, and the lag is growing'
      runbook_url: docs/alerts.md#kafkaconnectorlaggrows
  - alert: KafkaMirrorAtRisk
    expr: barnabas_resource_condition{kind="KafkaMirror", type="Warning"} == 1
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: 'KafkaMirror {{ $labels.name }} may not have a complete copy of its source'
      runbook_url: docs/alerts.md#kafkamirroratrisk
- name: kafka-links
  rules:
  - alert: KafkaLinkAtRisk
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, link, reason) (
        barnabas_link_problems{reason!~"GroupInUse|LateWrites"}
      ) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Link {{ $labels.link }} of {{ $labels.kafka_barnabas_dev_cluster }} reports {{ $labels.reason }}'
      runbook_url: docs/alerts.md#kafkalinkatrisk
  - alert: KafkaLinkLagging
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, link) (
        barnabas_link_lag_seconds
        and ignoring (state) barnabas_link_state{state=~"Mirroring|Promoting"} == 1
      ) > 300
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'Link {{ $labels.link }} of {{ $labels.kafka_barnabas_dev_cluster }} is {{ $value | humanizeDuration }} behind its source'
      runbook_url: docs/alerts.md#kafkalinklagging
  - alert: KafkaLinkLateWrites
    expr: |
      max by (namespace, kafka_barnabas_dev_cluster, link) (barnabas_link_late_records) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'Link {{ $labels.link }} of {{ $labels.kafka_barnabas_dev_cluster }} lacks {{ $value | humanize }} records that its source received after the cut-over'
      runbook_url: docs/alerts.md#kafkalinklatewrites
- name: kafka-operator
  rules:
  - alert: KafkaResourceStalled
    expr: barnabas_resource_condition{type="Stalled"} == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kind }} {{ $labels.name }} is stalled and needs manual intervention'
      runbook_url: docs/alerts.md#kafkaresourcestalled
  - alert: KafkaResourceNotReady
    # These kinds may be waiting for a rolling update, possibly of a cluster in another namespace.
    expr: |
      barnabas_resource_condition{type="Ready"} == 0
      unless ignoring (type) barnabas_resource_condition{type="Stalled"} == 1
      unless on (kind, namespace, name) barnabas_resource_hibernated
      unless (
        barnabas_resource_condition{kind=~"KafkaUser|KafkaSchema|KafkaConnect|KafkaConnector|KafkaMirror|KafkaClusterLink", type="Ready"}
        and on () changes(barnabas_nodes_to_restart[15m]) > 0
      )
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.kind }} {{ $labels.name }} is not ready'
      runbook_url: docs/alerts.md#kafkaresourcenotready
  - alert: KafkaRackLossNotTolerated
    expr: barnabas_critical_racks > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'Losing one rack would stop the controller quorum or acks=all writes of {{ $labels.cluster }}'
      runbook_url: docs/alerts.md#kafkaracklossnottolerated
  - alert: KafkaCertificateExpires
    # Listener certificates come from external issuers, which often renew 30 days before expiry.
    expr: |
      (
        barnabas_certificate_days_left{listener=""} < 90
        unless barnabas_certificate_days_left >= barnabas_certificate_overdue_days
        or barnabas_certificate_days_left{listener!=""} < 14
      )
      unless on (kind, namespace, name) barnabas_resource_hibernated
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: 'The certificate of {{ $labels.kind }} {{ $labels.name }}{{ with $labels.listener }}, listener {{ . }},{{ end }} expires in {{ $value | humanize }} days and has not been renewed'
      runbook_url: docs/alerts.md#kafkacertificateexpires
  - alert: KafkaOperatorFails
    expr: sum by (kind) (increase(barnabas_operator_failures_total[15m])) > 5
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value | humanize }} reconciliations of {{ $labels.kind }} failed in the last 15 minutes'
      runbook_url: docs/alerts.md#kafkaoperatorfails
  - alert: KafkaOperatorDown
    expr: absent(barnabas_operator_leader == 1)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'No operator is active: clusters keep running but are not reconciled'
      runbook_url: docs/alerts.md#kafkaoperatordown
