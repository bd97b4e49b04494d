# Everything is wrong for an hour, and then all is well: no alert outlasts its fault for longer than
# it looks back.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x260'}
  - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '3x60 0x199'}
  - {series: 'kafka_server_replicamanager_underminisrpartitioncount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x60 0x199'}
  - {series: 'kafka_server_replicamanager_underreplicatedpartitions{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x60 0x199'}
  - {series: 'kafka_controller_controllerstats_uncleanleaderelections_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x57 1x202'}
  - {series: 'kafka_log_logmanager_offlinelogdirectorycount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x60 0x199'}
  - {series: 'kafka_log_logmanager_fulllogdirectorycount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x60 0x199'}
  - {series: 'barnabas_log_dir_free_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", log_dir="/data"}', values: '1000x60 9000x199'}
  - {series: 'barnabas_log_dir_capacity_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", log_dir="/data"}', values: '20000x260'}
  - {series: 'kafka_log_log_size{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic="t", partition="0"}', values: '8000x260'}
  # The disk was replaced by a larger one.
  - {series: 'kubelet_volume_stats_available_bytes{namespace="kafka", persistentvolumeclaim="data-events-a-0"}', values: '1000-1x60 9000x199'}
  - {series: 'kubelet_volume_stats_capacity_bytes{namespace="kafka", persistentvolumeclaim="data-events-a-0"}', values: '10000x260'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="events-a-0"}', values: '1x260'}
  - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x60 1x199'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '0x60 1x199'}
  - {series: 'process_cpu_seconds_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1+1x15 1+1x15 1+1x15 1+1x212'}
  - {series: 'kafka_server_raftmetrics_high_watermark{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '9000x260'}
  - {series: 'kafka_server_raftmetrics_log_end_offset{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '10x60 9000x199'}
  - {series: 'kafka_server_brokertopicmetrics_failedproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic=""}', values: '0+6x60 360x199'}
  - {series: 'kafka_server_brokertopicmetrics_totalproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic=""}', values: '0+60x260'}
  # All requests take less than a second in the end.
  - {series: 'kafka_network_requestmetrics_totaltimems_bucket{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", request="Produce", le="1000"}', values: '0+50x60 3060+60x199'}
  - {series: 'kafka_network_requestmetrics_totaltimems_bucket{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", request="Produce", le="5000"}', values: '0+60x260'}
  - {series: 'kafka_network_requestmetrics_totaltimems_bucket{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", request="Produce", le="+Inf"}', values: '0+60x260'}
  - {series: 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0.1x60 0.9x199'}
  - {series: 'kafka_consumergroup_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '0+60x60 0x199'}
  - {series: 'kafka_consumergroup_lag_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '0+60x60 0x199'}
  - {series: 'kafka_consumergroup_current_offset_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '7x60 3607x199'}
  - {series: 'kafka_consumergroup_uncommitted_partitions{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="new", topic="t"}', values: '1x60 0x199'}
  - {series: 'kafka_consumergroup_members{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g"}', values: '1x260'}
  - {series: 'kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", group="g"}', values: '0+12x60 720x199'}
  - {series: 'kafka_server_transaction_coordinator_metrics_transaction_timeout_count{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+1x60 60x199'}
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="orders", type="Ready"}', values: '0x60 1x199'}
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="orders", type="Stalled"}', values: '1x60 stale'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Ready"}', values: '0x60 1x199'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Reconciling"}', values: '1x60 stale'}
  - {series: 'barnabas_nodes_to_restart{namespace="kafka", cluster="events"}', values: '2x60 0x199'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaUser", namespace="kafka", name="app"}', values: '80x60 365x199'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events", listener="web"}', values: '13x60 90x199'}
  - {series: 'kafka_server_request_throttle_time_ms_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", user="app"}', values: '0+60000x60 3600000x199'}
  - {series: 'barnabas_operator_failures_total{kind="KafkaCluster"}', values: '0+1x60 60x199'}
  - {series: 'barnabas_tiered_storage_bucket_ready{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x60 1x199'}
  - {series: 'barnabas_tiered_storage_stalled_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", topic="t", partition="0"}', values: '60+60x60 stale'}
  - {series: 'barnabas_backup_enabled{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x260'}
  - {series: 'barnabas_backup_interval_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '300x260'}
  - {series: 'barnabas_backup_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+60x60 310x199'}
  - {series: 'barnabas_backup_verified_age_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+60x60 310x199'}
  - {series: 'barnabas_backup_verify_errors_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0+1x60 60x199'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="ready"}', values: '1x60 2x199'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="updated"}', values: '2x260'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="expected"}', values: '2x260'}
  - {series: 'barnabas_connector_failed{kind="KafkaConnector", namespace="shop", name="orders"}', values: '1x60 0x199'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaMirror", namespace="shop", name="old"}', values: '0+600x60 0x199'}
  - {series: 'barnabas_connector_tasks{kind="KafkaMirror", namespace="shop", name="old", state="running"}', values: '4x260'}
  promql_expr_test:
  # All but the one that says that no operator acts.
  - {expr: 'count(count by (alertname) (ALERTS{alertstate="firing"}))', eval_time: 60m, exp_samples: [{labels: '{}', value: 31}]}
  - {expr: ALERTS, eval_time: 200m, exp_samples: []}
# An operator acts again.
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '0x20 1x20'}
  promql_expr_test:
  - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 18m, exp_samples: [{labels: '{}', value: 1}]}
  - {expr: ALERTS, eval_time: 22m, exp_samples: []}
