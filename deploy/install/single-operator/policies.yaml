# An operator in the namespace mysql-operator and one in mysql-cluster-operator have separate Leases,
# so both would reconcile every Cluster. These policies keep the installation that came first as the
# only active one. They tell our Deployment from Oracle's, which has the same name, by its selector.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mysql-cluster-operator-lease
spec:
  # An API server that cannot evaluate the policy yet must not interrupt the leader.
  failurePolicy: Ignore
  paramKind: { apiVersion: apps/v1, kind: Deployment }
  # A policy takes effect too late to reject a Deployment of the same `kubectl apply`.
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: mysql-cluster-operator }
    resourceRules:
      - apiGroups: [coordination.k8s.io]
        apiVersions: [v1]
        resources: [leases]
        resourceNames: [mysql-operator]
        operations: [CREATE, UPDATE]
  validations:
    - expression: "params.spec.selector.matchLabels != {'app.kubernetes.io/name': 'mysql-operator'}"
      message: >-
        this operator stays inactive because another one is installed in the namespace mysql-operator.
        Delete the namespace mysql-cluster-operator to keep the other one, or its Deployment
        mysql-operator/mysql-operator to activate this one
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mysql-cluster-operator-lease
spec:
  policyName: mysql-cluster-operator-lease
  paramRef: { namespace: mysql-operator, name: mysql-operator, parameterNotFoundAction: Allow }
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mysql-cluster-operator-deployment
spec:
  failurePolicy: Ignore
  paramKind: { apiVersion: apps/v1, kind: Deployment }
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: mysql-operator }
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        resources: [deployments]
        resourceNames: [mysql-operator]
        operations: [CREATE]
  validations:
    - expression: "object.spec.selector.matchLabels != {'app.kubernetes.io/name': 'mysql-operator'}"
      message: >-
        the operator is already installed in the namespace mysql-cluster-operator.
        To upgrade it, apply deploy/install or the release file operator.yaml
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mysql-cluster-operator-deployment
spec:
  policyName: mysql-cluster-operator-deployment
  paramRef:
    namespace: mysql-cluster-operator
    name: mysql-operator
    parameterNotFoundAction: Allow
  validationActions: [Deny]
