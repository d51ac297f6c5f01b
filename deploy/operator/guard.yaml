# Oracle's current operator uses three names of this folder: a CRD, the namespace and the Deployment.
# `kubectl delete` matches by name alone, so cleaning up after a failed installation would delete
# Oracle's objects. This policy rejects those deletions while the CRD is Oracle's. ../install shares
# no name and omits the policy.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mysql-operator-guard
spec:
  failurePolicy: Ignore
  paramKind: { apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition }
  matchConstraints:
    resourceRules:
      - apiGroups: [apiextensions.k8s.io]
        apiVersions: [v1]
        resources: [customresourcedefinitions]
        resourceNames: [mysqlbackups.mysql.oracle.com]
        operations: [DELETE]
      - apiGroups: ["", apps]
        apiVersions: [v1]
        resources: [namespaces, deployments]
        resourceNames: [mysql-operator]
        operations: [DELETE]
  validations:
    - expression: params.spec.names.kind == 'Backup'
      message: >-
        this object may belong to Oracle's MySQL operator, which owns the CRD mysqlbackups.mysql.oracle.com here.
        To delete it anyway, first delete the ValidatingAdmissionPolicyBinding mysql-operator-guard
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mysql-operator-guard
spec:
  policyName: mysql-operator-guard
  paramRef:
    name: mysqlbackups.mysql.oracle.com
    parameterNotFoundAction: Allow
  validationActions: [Deny]
