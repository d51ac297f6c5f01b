# Five members spread over zones, with a sized buffer pool and a load balancer for external clients.
apiVersion: mysql.oracle.com/v1alpha1
kind: Cluster
metadata:
  name: orders
spec:
  version: 9.7.4.1
  members: 5
  volumeClaimTemplate:
    metadata:
      name: data
    spec:
      storageClassName: fast
      resources:
        requests:
          storage: 100Gi
  resources:
    server:
      requests: { cpu: "2", memory: 8Gi }
      limits: { memory: 8Gi }
  mysqld:
    innodb_buffer_pool_size: 5G
    max_connections: 500
    innodb_flush_log_at_trx_commit: 1
  verifySchedule: "0 3 * * 0" # compares the members' data on Sundays at 03:00 UTC
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
  services:
    primary:
      type: LoadBalancer
      loadBalancerSourceRanges: [10.0.0.0/8]
