# PodMonitors that make Prometheus Operator scrape the operator and the agents.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: mysql-operator
spec:
  namespaceSelector: { matchNames: [mysql-cluster-operator, mysql-operator] }
  selector:
    matchLabels: { app.kubernetes.io/name: mysql-operator }
  podMetricsEndpoints:
    - port: metrics
      honorLabels: true # keeps the Cluster's namespace label instead of the operator's
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: mysql-agents
spec:
  namespaceSelector: { any: true }
  selector:
    matchExpressions:
      - { key: v1alpha1.mysql.oracle.com/cluster, operator: Exists }
  podMetricsEndpoints:
    - port: agent
