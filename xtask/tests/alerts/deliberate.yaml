# Hibernation and short certificate lifetimes raise no alert, and hide none of other resources.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
- name: a cluster hibernates for 90 minutes, and then fails to start
  interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x180'}
  - {series: 'barnabas_resource_hibernated{kind="KafkaCluster", namespace="kafka", name="events"}', values: '1x90 stale'}
  - {series: 'barnabas_resource_condition{kind="KafkaCluster", namespace="kafka", name="events", type="Ready"}', values: '0x180'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events"}', values: '5x180'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events", listener="web"}', values: '5x180'}
  - {series: 'barnabas_resource_hibernated{kind="KafkaUser", namespace="shop", name="app"}', values: '1x90 stale'}
  - {series: 'barnabas_resource_condition{kind="KafkaUser", namespace="shop", name="app", type="Ready"}', values: '0x180'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaUser", namespace="shop", name="app"}', values: '5x180'}
  - {series: 'barnabas_resource_hibernated{kind="KafkaConnect", namespace="shop", name="cdc"}', values: '1x90 stale'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="ready"}', values: '0x180'}
  - {series: 'barnabas_connect_workers{namespace="shop", name="cdc", state="expected"}', values: '1x180'}
  # A topic of another cluster.
  - {series: 'barnabas_resource_condition{kind="KafkaTopic", namespace="kafka", name="events", type="Ready"}', values: '0x180'}
  promql_expr_test:
  - expr: count by (kind) (ALERTS)
    eval_time: 89m
    exp_samples: [{labels: '{kind="KafkaTopic"}', value: 1}]
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 179m
    exp_samples:
    - {labels: '{alertname="KafkaCertificateExpires"}', value: 3}
    - {labels: '{alertname="KafkaConnectWorkersDown"}', value: 1}
    - {labels: '{alertname="KafkaResourceNotReady"}', value: 3}
- name: short-lived certificates are overdue after 90 minutes
  interval: 1m
  input_series:
  - {series: 'barnabas_operator_leader', values: '1x180'}
  - {series: 'barnabas_certificate_overdue_days{kind="KafkaCluster", namespace="kafka", name="events"}', values: '7.4x180'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events"}', values: '10x90 7x89'}
  - {series: 'barnabas_certificate_overdue_days{kind="KafkaCluster", namespace="kafka", name="events", authority="nodes"}', values: '8.9x180'}
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events", authority="nodes"}', values: '12x90 8x89'}
  # A custom certificate keeps its own threshold.
  - {series: 'barnabas_certificate_days_left{kind="KafkaCluster", namespace="kafka", name="events", listener="web"}', values: '20x90 13x89'}
  promql_expr_test:
  - {expr: ALERTS, eval_time: 89m, exp_samples: []}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 179m
    exp_samples: [{labels: '{alertname="KafkaCertificateExpires"}', value: 3}]
