# Broker a repairs its damage at once, b waits for half an hour, and c has lost records until a skip.
# Broker d finds damage before its first scrape.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - {series: 'barnabas_damage_found_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x9 1x90'}
  - {series: 'barnabas_damaged_replicas{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x9 1 0x89'}
  - {series: 'barnabas_lost_offset_ranges{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="a"}', values: '0x100'}
  - {series: 'barnabas_damaged_replicas{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '0x9 1x30 0x59'}
  - {series: 'barnabas_lost_offset_ranges{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="b"}', values: '0x100'}
  - {series: 'barnabas_damaged_replicas{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="c"}', values: '0x9 1x30 0x59'}
  - {series: 'barnabas_lost_offset_ranges{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="c"}', values: '0x9 1x30 0x59'}
  - {series: 'barnabas_damage_found_total{namespace="kafka", kafka_barnabas_dev_cluster="events", pod="d"}', values: '_x10 1x90'}
  promql_expr_test:
  - expr: count by (alertname, pod) (ALERTS{alertstate="firing", alertname=~"KafkaDamage.*|KafkaRe(cords|pair).*"})
    eval_time: 30m
    exp_samples:
    - {labels: '{alertname="KafkaDamageFound", pod="a"}', value: 1}
    - {labels: '{alertname="KafkaDamageFound", pod="d"}', value: 1}
    - {labels: '{alertname="KafkaRecordsLost"}', value: 1}
    - {labels: '{alertname="KafkaRepairStalled", pod="b"}', value: 1}
    - {labels: '{alertname="KafkaRepairStalled", pod="c"}', value: 1}
  - {expr: 'ALERTS{alertname=~"KafkaDamage.*|KafkaRe(cords|pair).*"}', eval_time: 80m, exp_samples: []}
