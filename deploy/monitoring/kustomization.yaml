# Alerts, a Grafana dashboard and PodMonitors, for Prometheus Operator:
# kubectl apply -k deploy/monitoring -n NAMESPACE
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - scrape.yaml
  - alerts.yaml
configMapGenerator:
  - name: mysql-operator-dashboard
    files: [dashboard.json]
    options:
      disableNameSuffixHash: true
      labels: { grafana_dashboard: "1" }
