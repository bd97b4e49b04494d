# Each alert fires for its fault.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
# Everything is wrong at once, and a rolling update does not go on.
- interval: 1m
  input_series:
  - {series: 'barnabas_resource_condition{kind="KafkaMirror", namespace="shop", name="old", type="Warning"}', values: '1x400'}
  - {series: 'barnabas_operator_leader', values: '1x400'}
  - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '3x400'}
  - {series: 'kafka_server_replicamanager_underminisrpartitioncount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x400'}
  - {series: 'kafka_server_replicamanager_underreplicatedpartitions{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x400'}
  - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x395 1x5'}
  - {series: 'kafka_log_logmanager_offlinelogdirectorycount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x400'}
  - {series: 'kafka_log_logmanager_fulllogdirectorycount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x400'}
  - {series: 'barnabas_log_dir_free_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", log_dir="/data"}', values: '1000x400'}
  - {series: 'barnabas_log_dir_capacity_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", log_dir="/data"}', values: '20000x400'}
  - {series: 'kafka_log_log_size{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic="t", partition="0"}', values: '8000x400'}
  - {series: 'kubelet_volume_stats_available_bytes{namespace="kafka", persistentvolumeclaim="data-events-a-0"}', values: '1000-1x400'}
  - {series: 'kubelet_volume_stats_capacity_bytes{namespace="kafka", persistentvolumeclaim="data-events-a-0"}', values: '10000x400'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="events-a-0"}', values: '1x400'}
  - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x400'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '0x400'}
  - {series: 'process_cpu_seconds_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1+1x380 1+1x5 1+1x5 1+1x5'}
  - {series: 'kafka_server_raftmetrics_high_watermark{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '9000x400'}
  - {series: 'kafka_server_raftmetrics_log_end_offset{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '10x400'}
  - {series: 'kafka_server_brokertopicmetrics_failedproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic=""}', values: '0+6x400'}
  - {series: 'kafka_server_brokertopicmetrics_totalproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic=""}', values: '0+60x400'}
  - {series: 'kafka_network_requestmetrics_totaltimems_bucket{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", request="Produce", le="1000"}', values: '0+50x400'}
  - {series: 'kafka_network_requestmetrics_totaltimems_bucket{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", request="Produce", le="5000"}', values: '0+60x400'}
  - {series: 'kafka_network_requestmetrics_totaltimems_bucket{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", request="Produce", le="+Inf"}', values: '0+60x400'}
  - {series: 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0.1x400'}
  - {series: 'kafka_consumergroup_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '0+60x400'}
  - {series: 'kafka_consumergroup_lag_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '0+60x400'}
  - {series: 'kafka_consumergroup_current_offset_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '7x400'}
  - {series: 'kafka_consumergroup_uncommitted_partitions{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="new", topic="t"}', values: '1x400'}
  - {series: 'kafka_consumergroup_members{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g"}', values: '1x400'}
  - {series: 'kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", group="g"}', values: '0+12x400'}
  - {series: 'kafka_server_transaction_coordinator_metrics_transaction_timeout_count{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+1x400'}
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="orders", type="Ready"}', values: '0x400'}
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="orders", type="Stalled"}', values: '1x400'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Ready"}', values: '0x400'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Reconciling"}', values: '1x400'}
  - {series: 'barnabas_nodes_to_restart{namespace="kafka", cluster="events"}', values: '2x400'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaUser", namespace="kafka", name="app"}', values: '80x400'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events", listener="web"}', values: '13x400'}
  - {series: 'kafka_server_request_throttle_time_ms_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", user="app"}', values: '0+60000x400'}
  - {series: 'barnabas_operator_failures_total{kind="KafkaCluster"}', values: '0+1x400'}
  - {series: 'barnabas_tiered_storage_bucket_ready{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x400'}
  - {series: 'barnabas_tiered_storage_stalled_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic="t", partition="0"}', values: '60+60x400'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x400'}
  - {series: 'barnabas_backup_interval_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '300x400'}
  - {series: 'barnabas_backup_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+60x400'}
  - {series: 'barnabas_backup_verified_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+60x400'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="ready"}', values: '1x400'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="updated"}', values: '2x400'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="expected"}', values: '2x400'}
  - {series: 'barnabas_connector_failed{kind="KafkaConnector", namespace="shop", name="orders"}', values: '1x400'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaMirror", namespace="shop", name="old"}', values: '0+600x400'}
  - {series: 'barnabas_connector_tasks{kind="KafkaMirror", namespace="shop", name="old", state="running"}', values: '4x400'}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 398m
    exp_samples:
    - {labels: '{alertname="KafkaBackupOverdue"}', value: 1}
    - {labels: '{alertname="KafkaBackupUnverified"}', value: 1}
    - {labels: '{alertname="KafkaBucketUnusable"}', value: 1}
    - {labels: '{alertname="KafkaCertificateExpires"}', value: 2}
    - {labels: '{alertname="KafkaClientsThrottled"}', value: 1}
    - {labels: '{alertname="KafkaConnectWorkersDown"}', value: 1}
    - {labels: '{alertname="KafkaConnectorFailed"}', value: 1}
    - {labels: '{alertname="KafkaConnectorLagGrows"}', value: 1}
    - {labels: '{alertname="KafkaConsumerLagGrows"}', value: 1}
    - {labels: '{alertname="KafkaConsumerLagUnknown"}', value: 1}
    - {labels: '{alertname="KafkaConsumerStuck"}', value: 1}
    - {labels: '{alertname="KafkaDeadLettersBlocked"}', value: 1}
    - {labels: '{alertname="KafkaDiskFillsUp"}', value: 1}
    - {labels: '{alertname="KafkaDiskFull"}', value: 1}
    - {labels: '{alertname="KafkaDiskNearlyFull"}', value: 1}
    - {labels: '{alertname="KafkaHandlersBusy"}', value: 1}
    - {labels: '{alertname="KafkaLogDirOffline"}', value: 1}
    - {labels: '{alertname="KafkaMetadataBehind"}', value: 1}
    - {labels: '{alertname="KafkaMirrorAtRisk"}', value: 1}
    - {labels: '{alertname="KafkaNoActiveController"}', value: 1}
    - {labels: '{alertname="KafkaNodeDown"}', value: 1}
    - {labels: '{alertname="KafkaNodeRestarts"}', value: 1}
    - {labels: '{alertname="KafkaOfflinePartitions"}', value: 1}
    - {labels: '{alertname="KafkaOperatorFails"}', value: 1}
    - {labels: '{alertname="KafkaProduceErrors"}', value: 1}
    - {labels: '{alertname="KafkaProduceSlow"}', value: 1}
    - {labels: '{alertname="KafkaResourceNotReady"}', value: 1}
    - {labels: '{alertname="KafkaResourceStalled"}', value: 1}
    - {labels: '{alertname="KafkaTransactionsTimeOut"}', value: 1}
    - {labels: '{alertname="KafkaUncleanElection"}', value: 1}
    - {labels: '{alertname="KafkaUnderMinIsr"}', value: 1}
    - {labels: '{alertname="KafkaUnderReplicated"}', value: 1}
    - {labels: '{alertname="KafkaUploadsStalled"}', value: 1}
# The operator waits for what may come by itself: for a replica that does not keep up, while the
# cluster serves its clients, and for the cluster that a topic names.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x20'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Ready"}', values: '1x20'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Reconciling"}', values: '1x20'}
  - {series: 'barnabas_nodes_to_restart{namespace="kafka", cluster="events"}', values: '0x20'}
  - {series: 'kafka_server_replicamanager_underreplicatedpartitions{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x20'}
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="orders", type="Ready"}', values: '0x20'}
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="orders", type="Reconciling"}', values: '1x20'}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 18m
    exp_samples:
    - {labels: '{alertname="KafkaResourceNotReady"}', value: 1}
    - {labels: '{alertname="KafkaUnderReplicated"}', value: 1}
# A disk counts while its node gets a new pod. That of another product beside it does not.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x50'}
  - {series: 'barnabas_brokers{namespace="kafka", cluster="events", state="ready"}', values: '1x50'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="events-a-0"}', values: '1x30 stale _x8 1x10'}
  - {series: 'up{namespace="kafka", pod="postgres-0"}', values: '1x50'}
  - {series: 'kubelet_volume_stats_available_bytes{namespace="kafka", persistentvolumeclaim="data-events-a-0"}', values: '1000-1x50'}
  - {series: 'kubelet_volume_stats_capacity_bytes{namespace="kafka", persistentvolumeclaim="data-events-a-0"}', values: '10000x50'}
  - {series: 'kubelet_volume_stats_available_bytes{namespace="kafka", persistentvolumeclaim="data-postgres-0"}', values: '1000-1x50'}
  - {series: 'kubelet_volume_stats_capacity_bytes{namespace="kafka", persistentvolumeclaim="data-postgres-0"}', values: '10000x50'}
  promql_expr_test:
  - expr: count by (alertname, persistentvolumeclaim) (ALERTS{alertstate="firing"})
    eval_time: 48m
    exp_samples:
    - {labels: '{alertname="KafkaDiskFillsUp", persistentvolumeclaim="data-events-a-0"}', value: 1}
# The operators that run do not act.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '0x20'}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 18m
    exp_samples:
    - {labels: '{alertname="KafkaOperatorDown"}', value: 1}
# A rollout that is stuck, or that leaves no worker ready, counts. Scaling to zero does not.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="stuck", state="ready"}', values: '2x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="stuck", state="updated"}', values: '0x4 1x25'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="stuck", state="expected"}', values: '3x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="broken", state="ready"}', values: '0x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="broken", state="updated"}', values: '0+1x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="broken", state="expected"}', values: '40x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="idle", state="ready"}', values: '0x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="idle", state="updated"}', values: '0x30'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="idle", state="expected"}', values: '0x30'}
  promql_expr_test:
  - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
    eval_time: 28m
    exp_samples:
    - {labels: '{alertname="KafkaConnectWorkersDown", name="broken"}', value: 1}
    - {labels: '{alertname="KafkaConnectWorkersDown", name="stuck"}', value: 1}
# A task that fails after every restart counts. One that a restart fixes does not.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x10'}
  - {series: 'barnabas_connector_failed{kind="KafkaConnector", namespace="shop", name="relapsing"}', values: '1 1 0 1 1 0 1 1 0 1 1'}
  - {series: 'barnabas_connector_failed{kind="KafkaConnector", namespace="shop", name="recovered"}', values: '0x6 1 0x2'}
  promql_expr_test:
  - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
    eval_time: 9m
    exp_samples:
    - {labels: '{alertname="KafkaConnectorFailed", name="relapsing"}', value: 1}
# Lag counts if it grows in rare steps, but not if it shrinks, oscillates, is small, or belongs to a
# paused connector.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x180'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaMirror", namespace="shop", name="growing"}', values: '50000x59 60000x59 72000x60'}
  - {series: 'barnabas_connector_tasks{kind="KafkaMirror", namespace="shop", name="growing", state="running"}', values: '4x180'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaMirror", namespace="shop", name="catching-up"}', values: '90000x59 72000x59 57000x60'}
  - {series: 'barnabas_connector_tasks{kind="KafkaMirror", namespace="shop", name="catching-up", state="running"}', values: '4x180'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaConnector", namespace="shop", name="oscillating"}', values: '2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4 2000x4 9000x4'}
  - {series: 'barnabas_connector_tasks{kind="KafkaConnector", namespace="shop", name="oscillating", state="running"}', values: '1x180'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaConnector", namespace="shop", name="small"}', values: '0+5x180'}
  - {series: 'barnabas_connector_tasks{kind="KafkaConnector", namespace="shop", name="small", state="running"}', values: '1x180'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaConnector", namespace="shop", name="paused"}', values: '0+600x180'}
  - {series: 'barnabas_connector_tasks{kind="KafkaConnector", namespace="shop", name="paused", state="running"}', values: '0x180'}
  promql_expr_test:
  - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
    eval_time: 178m
    exp_samples:
    - {labels: '{alertname="KafkaConnectorLagGrows", name="growing"}', value: 1}
# Only damage raises the alert early: not a large segment, a single error or disabled backups.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x170'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '1x170'}
  - {series: 'barnabas_backup_interval_seconds{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '300x170'}
  - {series: 'barnabas_backup_verified_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '0+60x170'}
  - {series: 'barnabas_backup_damaged_objects{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '1x170'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="large", pod="a"}', values: '1x170'}
  - {series: 'barnabas_backup_interval_seconds{namespace="kafka", kafka_barnabas_dev_cluster="large", pod="a"}', values: '300x170'}
  - {series: 'barnabas_backup_verified_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="large", pod="a"}', values: '0+60x170'}
  - {series: 'barnabas_backup_verify_errors_total{namespace="kafka", kafka_barnabas_dev_cluster="large", pod="a"}', values: '0x60 1x109'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '0x170'}
  - {series: 'barnabas_backup_interval_seconds{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '300x170'}
  - {series: 'barnabas_backup_verified_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '0+60x170'}
  - {series: 'barnabas_backup_damaged_objects{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '1x170'}
  promql_expr_test:
  - expr: count by (kafka_barnabas_dev_cluster) (max_over_time(ALERTS{alertstate="firing"}[170m]))
    eval_time: 170m
    exp_samples: [{labels: '{kafka_barnabas_dev_cluster="damaged"}', value: 1}]
# Damage and rewound logs raise their alerts. One failed scan does not, but an hourly one does.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x200'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '1x200'}
  - {series: 'barnabas_bucket_damaged_objects{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '1x200'}
  - {series: 'barnabas_backup_rewound_topics{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '1x200'}
  - {series: 'barnabas_sweeper_errors_total{namespace="kafka", kafka_barnabas_dev_cluster="damaged", pod="a"}', values: '0x9 1x59 2x59 3x59 4x10'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '0x200'}
  - {series: 'barnabas_bucket_damaged_objects{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '1x200'}
  - {series: 'barnabas_sweeper_errors_total{namespace="kafka", kafka_barnabas_dev_cluster="disabled", pod="a"}', values: '0x9 1x190'}
  promql_expr_test:
  - expr: count by (alertname, kafka_barnabas_dev_cluster) (max_over_time(ALERTS{alertstate="firing"}[200m]))
    eval_time: 200m
    exp_samples:
    - {labels: '{alertname="KafkaBucketDamaged", kafka_barnabas_dev_cluster="damaged"}', value: 1}
    - {labels: '{alertname="KafkaLogsRewound", kafka_barnabas_dev_cluster="damaged"}', value: 1}
    - {labels: '{alertname="KafkaSweepFailing", kafka_barnabas_dev_cluster="damaged"}', value: 1}
