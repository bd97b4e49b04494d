# The operator restarts the three nodes of a cluster again and again for two hours, as it does once
# in a cluster of a hundred nodes. One goes every ten minutes, is away for two, and catches up in
# the others. No alert fires.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x120'}
  - {series: 'barnabas_operator_failures_total{kind="KafkaCluster"}', values: '0x60 1x60'}
  - {series: 'barnabas_nodes_to_restart{namespace="kafka", cluster="events"}', values: '0 100x8 99x9 98x9 97x9 96x9 95x9 94x9 93x9 92x9 91x9 90x9 89x9 88'}
  # The cluster is not ready while a partition has no leader.
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Ready"}', values: '1x9 0 0 1x27 0 0 1x27 0 0 1x50'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Reconciling"}', values: '1x120'}
  # Users of any namespace wait until all brokers control access.
  - {series: 'barnabas_resource_condition{kind="KafkaUser", namespace="kafka", name="app", type="Ready"}', values: '0x120'}
  - {series: 'barnabas_resource_condition{kind="KafkaUser", namespace="kafka", name="app", type="Reconciling"}', values: '1x120'}
  - {series: 'barnabas_resource_condition{kind="KafkaUser", namespace="shop", name="web", type="Ready"}', values: '0x120'}
  - {series: 'barnabas_resource_condition{kind="KafkaUser", namespace="shop", name="web", type="Reconciling"}', values: '1x120'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events"}', values: '300x120'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events", listener="web"}', values: '29x120'}
  # Some node is always away or catching up.
  - {series: 'kafka_server_replicamanager_underreplicatedpartitions{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '40x120'}
  - {series: 'kafka_server_replicamanager_underminisrpartitioncount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x120'}
  # A topic with one replica is away with its node.
  - {series: 'kafka_controller_kafkacontroller_offlinepartitionscount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x9 1 1 0x27 1 1 0x27 1 1 0x50'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", instance="1"}', values: '1x9 0 0 _x110'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", instance="2"}', values: '_x11 1x109'}
  - {series: 'up{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", instance="3"}', values: '1x19 0 0 1x99'}
  # The next one leads the quorum when a node is away.
  - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '1x9 stale _x3 0x107'}
  - {series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '0x10 1x110'}
  - {series: 'process_cpu_seconds_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", instance="1"}', values: '100+1x9 stale'}
  - {series: 'process_cpu_seconds_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", instance="2"}', values: '_x11 1+1x108'}
  - {series: 'kafka_server_raftmetrics_high_watermark{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '9000+120x120'}
  - {series: 'kafka_server_raftmetrics_log_end_offset{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '9000+120x9 stale _x2 0x3 10800+120x105'}
  # Clients learn from errors who leads now.
  - {series: 'kafka_server_brokertopicmetrics_failedproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", topic=""}', values: '0+50x120'}
  - {series: 'kafka_server_brokertopicmetrics_totalproducerequests_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", topic=""}', values: '0+60000x120'}
  # Another broker coordinates the group from the tenth minute on. It reads on after a pause.
  - {series: 'kafka_consumergroup_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="g", topic="t"}', values: '0x9 stale'}
  - {series: 'kafka_consumergroup_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", consumergroup="g", topic="t"}', values: '_x10 60 120 30 0x106'}
  - {series: 'kafka_consumergroup_lag_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", consumergroup="g", topic="t"}', values: '_x10 5x109'}
  - {series: 'kafka_consumergroup_current_offset_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", consumergroup="g", topic="t"}', values: '_x10 7 7 7+60x107'}
  - {series: 'kafka_consumergroup_members{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b", consumergroup="g"}', values: '_x10 3x109'}
  # A group that is behind by a commit marker only.
  - {series: 'kafka_consumergroup_lag_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="idle", topic="t"}', values: '1x120'}
  - {series: 'kafka_consumergroup_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="idle", topic="t"}', values: '0x120'}
  - {series: 'kafka_consumergroup_current_offset_sum{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="idle", topic="t"}', values: '1x120'}
  - {series: 'kafka_consumergroup_members{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a", consumergroup="idle"}', values: '1x120'}
  # A large KafkaConnect is rolled too, and a new one waits for its user.
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="ready"}', values: '59x120'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="updated"}', values: '0+1x59 0+1x60'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="expected"}', values: '60x120'}
  - {series: 'barnabas_resource_condition{kind="KafkaConnect", namespace="shop", name="new", type="Ready"}', values: '0x120'}
  # A task fails once, and a mirror falls behind briefly.
  - {series: 'barnabas_connector_failed{kind="KafkaConnector", namespace="shop", name="orders"}', values: '0x9 1 0x109'}
  - {series: 'barnabas_connector_lag_records{kind="KafkaMirror", namespace="shop", name="old"}', values: '0x9 4000 8000 2000 0x107'}
  - {series: 'barnabas_connector_tasks{kind="KafkaMirror", namespace="shop", name="old", state="running"}', values: '4x120'}
  promql_expr_test:
  - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 119m, exp_samples: []}
