# The alert near a limit, and the queries of docs/security/teams.md#report-usage.
rule_files: [../../../charts/barnabas-operator/alerts.yaml]
evaluation_interval: 1h
tests:
- interval: 1h
  input_series:
  # Another broker takes over the gauges, and later the limit is raised.
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="storedBytes"}', values: '79 80'}
  - {series: 'barnabas_tenant_limit{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="storedBytes"}', values: '100 100'}
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="b", limit="storedBytes"}', values: '_ _ 90 90'}
  - {series: 'barnabas_tenant_limit{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="b", limit="storedBytes"}', values: '_ _ 100 200'}
  # No alert: brokers do not add up, retention is only allocated, and 0 forbids a resource.
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="connections"}', values: '7x3'}
  - {series: 'barnabas_tenant_limit{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="connections"}', values: '10x3'}
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="b", limit="connections"}', values: '7x3'}
  - {series: 'barnabas_tenant_limit{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="b", limit="connections"}', values: '10x3'}
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="storageBytes"}', values: '10x3'}
  - {series: 'barnabas_tenant_limit{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="storageBytes"}', values: '10x3'}
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="schemas"}', values: '1x3'}
  - {series: 'barnabas_tenant_limit{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="schemas"}', values: '0x3'}
  alert_rule_test:
  - {eval_time: 1h, alertname: KafkaTenantNearLimit, exp_alerts: []}
  - eval_time: 2h
    alertname: KafkaTenantNearLimit
    exp_alerts:
    - exp_labels: {severity: warning, namespace: kafka, kafka_barnabas_dev_cluster: events, tenant: shop, limit: storedBytes}
      exp_annotations:
        summary: Tenant shop of events uses 90% of its storedBytes limit
        runbook_url: docs/alerts.md#kafkatenantnearlimit
  - {eval_time: 3h, alertname: KafkaTenantNearLimit, exp_alerts: []}
# A day has 288 samples, and the month 8,640.
- interval: 5m
  input_series:
  # A restart loses one interval: 8,639 * 3,000 + 8,640 * 300.
  - {series: 'barnabas_tenant_received_bytes_total{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a"}', values: '5000+3000x4319 0+3000x4320'}
  - {series: 'barnabas_tenant_received_bytes_total{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="b"}', values: '0+300x8640'}
  - {series: 'barnabas_tenant_sent_bytes_total{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a"}', values: '0+600x8640'}
  - {series: 'barnabas_tenant_request_seconds_total{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a"}', values: '0+3x8640'}
  # 1 GiB for 10 days, during one of which two brokers export it.
  - {series: 'barnabas_tenant_local_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a"}', values: '_x288 1073741824x1727 stale'}
  - {series: 'barnabas_tenant_local_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="b"}', values: '_x1728 1073741824x1439 stale'}
  # 2 GiB for a day.
  - {series: 'barnabas_tenant_remote_bytes{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a"}', values: '_x288 2147483648x287 stale'}
  # 10 partitions for the last 15 days.
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="partitions"}', values: '_x4321 10x4319'}
  - {series: 'barnabas_tenant_usage{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop", pod="a", limit="storedBytes"}', values: '99x8640'}
  promql_expr_test:
  - expr: sum by (namespace, kafka_barnabas_dev_cluster, tenant) (increase(barnabas_tenant_received_bytes_total[30d]))
    eval_time: 30d
    exp_samples: [{labels: '{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop"}', value: 28509000}]
  - expr: sum by (namespace, kafka_barnabas_dev_cluster, tenant) (increase(barnabas_tenant_sent_bytes_total[30d]))
    eval_time: 30d
    exp_samples: [{labels: '{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop"}', value: 5184000}]
  - expr: sum by (namespace, kafka_barnabas_dev_cluster, tenant) (increase(barnabas_tenant_request_seconds_total[30d]))
    eval_time: 30d
    exp_samples: [{labels: '{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop"}', value: 25920}]
  - expr: sum_over_time((max by (namespace, kafka_barnabas_dev_cluster, tenant) (barnabas_tenant_local_bytes))[30d:5m]) / 12 / 2^30
    eval_time: 30d
    exp_samples: [{labels: '{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop"}', value: 240}]
  - expr: sum_over_time((max by (namespace, kafka_barnabas_dev_cluster, tenant) (barnabas_tenant_remote_bytes))[30d:5m]) / 12 / 2^30
    eval_time: 30d
    exp_samples: [{labels: '{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop"}', value: 48}]
  - expr: sum_over_time((max by (namespace, kafka_barnabas_dev_cluster, tenant) (barnabas_tenant_usage{limit="partitions"}))[30d:5m]) / 12
    eval_time: 30d
    exp_samples: [{labels: '{namespace="kafka", kafka_barnabas_dev_cluster="events", tenant="shop"}', value: 3600}]
