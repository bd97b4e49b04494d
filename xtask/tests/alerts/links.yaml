# The alerts of cluster links fire and resolve.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  # Another broker takes over as coordinator.
  - {series: 'barnabas_link_problems{namespace="kafka", kafka_barnabas_dev_cluster="events", link="old", pod="a", reason="SourceTruncated"}', values: '1x17 stale'}
  - {series: 'barnabas_link_problems{namespace="kafka", kafka_barnabas_dev_cluster="events", link="old", pod="b", reason="SourceTruncated"}', values: '_x18 1x10 stale'}
  - {series: 'barnabas_link_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", link="slow"}', values: '400x30 0x30'}
  - {series: 'barnabas_link_state{namespace="kafka", kafka_barnabas_dev_cluster="events", link="slow", state="Mirroring"}', values: '1x60'}
  - {series: 'barnabas_link_late_records{namespace="kafka", kafka_barnabas_dev_cluster="events", link="moved"}', values: '3x30 stale'}
  # No alert: a pause, a short outage, and a group that has moved.
  - {series: 'barnabas_link_lag_seconds{namespace="kafka", kafka_barnabas_dev_cluster="events", link="idle"}', values: '400x60'}
  - {series: 'barnabas_link_state{namespace="kafka", kafka_barnabas_dev_cluster="events", link="idle", state="Paused"}', values: '1x60'}
  - {series: 'barnabas_link_problems{namespace="kafka", kafka_barnabas_dev_cluster="events", link="fine", reason="SourceUnreachable"}', values: '_x18 1x3 stale'}
  - {series: 'barnabas_link_problems{namespace="kafka", kafka_barnabas_dev_cluster="events", link="fine", reason="GroupInUse"}', values: '1x60'}
  promql_expr_test:
  - expr: count by (alertname, link) (ALERTS{alertname=~"KafkaLink.*", alertstate="firing"})
    eval_time: 20m
    exp_samples:
    - {labels: '{alertname="KafkaLinkAtRisk", link="old"}', value: 1}
    - {labels: '{alertname="KafkaLinkLagging", link="slow"}', value: 1}
    - {labels: '{alertname="KafkaLinkLateWrites", link="moved"}', value: 1}
  - expr: count by (alertname, link) (ALERTS{alertname=~"KafkaLink.*", alertstate="firing"})
    eval_time: 40m
    exp_samples: []
