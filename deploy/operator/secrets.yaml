# RBAC lets the operator patch any Secret, because their names are not known in advance. This policy narrows that
# to connection Secrets and generated CAs, and keeps it from changing a password.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: mysql-operator-own-secrets
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [secrets]
        operations: [UPDATE]
  matchConditions:
    # The operator's namespace varies, and other operators use the same account name. Their permissions differ.
    - name: by-the-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:mysql-operator$')
        && authorizer.group('mysql.oracle.com').resource('mysqlclusters').subresource('status')
        .namespace(request.namespace).check('patch').allowed()
        && !authorizer.requestResource.check('update').allowed()
  variables:
    # A connection Secret that the operator wrote (provider: mysql-operator) returns to a User. It keeps naming its account.
    - name: isTakenBack
      expression: >-
        oldObject.metadata.?ownerReferences.orValue([]).size() == 0
        && oldObject.?type.orValue('') == 'servicebinding.io/mysql'
        && oldObject.?data.?provider.orValue('') == 'bXlzcWwtb3BlcmF0b3I='
        && oldObject.?data.?username.hasValue() && object.?data.?username == oldObject.?data.?username
        && object.metadata.?ownerReferences.orValue([]).exists(owner, owner.apiVersion == 'mysql.oracle.com/v1alpha1'
        && owner.kind == 'User')
  validations:
    - message: the operator may change only connection Secrets and generated CAs
      expression: >-
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.apiVersion == 'mysql.oracle.com/v1alpha1'
        && (owner.kind == 'User' || oldObject.metadata.name == owner.name + '-operator-ca'))
        || variables.isTakenBack
    - message: the operator may not change a password
      expression: object.?data.?password == oldObject.?data.?password
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: mysql-operator-own-secrets
spec:
  policyName: mysql-operator-own-secrets
  validationActions: [Deny]
