# A rack is critical for an hour in one cluster, and briefly while another is scaled.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - {series: 'barnabas_critical_racks{namespace="kafka", cluster="events"}', values: '1x60 0x10'}
  - {series: 'barnabas_critical_racks{namespace="kafka", cluster="scaled"}', values: '0x20 1x20 0x30'}
  alert_rule_test:
  - eval_time: 40m
    alertname: KafkaRackLossNotTolerated
    exp_alerts:
    - exp_labels: {severity: warning, namespace: kafka, cluster: events}
      exp_annotations:
        summary: Losing one rack would stop the controller quorum or acks=all writes of events
        runbook_url: docs/alerts.md#kafkaracklossnottolerated
  - {eval_time: 65m, alertname: KafkaRackLossNotTolerated, exp_alerts: []}
