# RBAC lets the operator change and delete any VolumeSnapshot, because their names are not known in advance. This
# policy narrows that to those that it has created. It can be installed without the VolumeSnapshot CRD.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mysql-operator-own-snapshots
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [snapshot.storage.k8s.io]
        apiVersions: [v1]
        resources: [volumesnapshots]
        operations: [UPDATE, DELETE]
  matchConditions:
    # The operator's namespace varies, and other operators use the same account name. Their permissions differ.
    - name: by-the-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:mysql-operator$')
        && authorizer.group('mysql.oracle.com').resource('mysqlclusters').subresource('status')
        .namespace(request.namespace).check('patch').allowed()
        && !authorizer.requestResource.check('update').allowed()
  validations:
    - message: the operator may change or delete only the VolumeSnapshots that it has created
      expression: oldObject.metadata.?labels[?'mysql.oracle.com/snapshot-of'].hasValue()
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mysql-operator-own-snapshots
spec:
  policyName: mysql-operator-own-snapshots
  validationActions: [Deny]
