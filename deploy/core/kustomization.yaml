# The core alone, for the Clusters of the namespace `databases`: no optional feature, and none of their
# CRDs and permissions. `scripts/install.sh --core NAMESPACE REGISTRY` applies it for any namespace. See
# ../docs/install-variants.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../namespaced
  - ../read-nodes
components:
  - ../minimal
  - ../install/single-operator
  - ../install/own-names
  - ../install/restrict-job-access
images:
  # The operator.
  - name: mysql-operator-minimal
    newName: mysql-operator-minimal
    newTag: 0.7.0
  # The agents.
  - name: mysql-operator
    newName: mysql-operator
    newTag: 0.7.0
patches:
  - target: { kind: Deployment, name: mysql-operator }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: --features=core }
  - target:
      name: mysql(backupschedules|restores|databases|users).mysql.oracle.com|mysql-operator-(service-binding|own-snapshots)
    patch: |
      { $patch: delete, apiVersion: v1, kind: Any, metadata: { name: any } }
  - target: { kind: Role, name: mysql-operator }
    patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: { name: any }
      rules: # generated from scripts/permissions.ts
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters]
          verbs: [get, list, watch, patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/status]
          verbs: [patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/finalizers]
          verbs: [update]
        - apiGroups: [apps]
          resources: [statefulsets]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [""]
          resources: [services, configmaps, serviceaccounts]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [policy]
          resources: [poddisruptionbudgets]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [networking.k8s.io]
          resources: [networkpolicies]
          verbs: [get, list, watch, create, patch, delete]
        - apiGroups: [monitoring.coreos.com]
          resources: [servicemonitors]
          verbs: [get, create, patch, delete]
        - apiGroups: [rbac.authorization.k8s.io]
          resources: [roles, rolebindings]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, list, watch, create, patch, update]
        - apiGroups: [""]
          resources: [pods]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [""]
          resources: [pods/eviction]
          verbs: [create]
        - apiGroups: [""]
          resources: [pods/resize]
          verbs: [patch]
        - apiGroups: [""]
          resources: [persistentvolumeclaims]
          verbs: [get, create, patch]
        - apiGroups: [""]
          resources: [events]
          verbs: [list, create]
        - apiGroups: [""]
          resources: [secrets]
          verbs: [get, create, patch]
        - apiGroups: [""]
          resources: [resourcequotas]
          verbs: [list]
  - target: { kind: ClusterRole, name: mysql-operator-view }
    patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: any }
      rules: # generated from scripts/permissions.ts
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters]
          verbs: [get, list, watch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/status, mysqlclusters/scale]
          verbs: [get]
  - target: { kind: ClusterRole, name: mysql-operator-edit }
    patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: any }
      rules: # generated from scripts/permissions.ts
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters]
          verbs: [create, update, patch, delete]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/scale]
          verbs: [update, patch]
