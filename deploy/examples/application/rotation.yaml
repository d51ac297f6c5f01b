# Rotates the password of the User shop every month, and restarts the Deployment shop.
# See ../../docs/recipes.md.
apiVersion: v1
kind: ServiceAccount
metadata: { name: rotate-shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: rotate-shop }
rules:
  - { apiGroups: [""], resources: [secrets], resourceNames: [shop-connection], verbs: [get, delete] }
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlusers]
    resourceNames: [shop]
    verbs: [get, list, watch]
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [shop]
    verbs: [get, list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: rotate-shop }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: rotate-shop }
subjects: [{ kind: ServiceAccount, name: rotate-shop }]
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: rotate-shop }
spec:
  schedule: "0 10 1 * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0 # a second rotation would end the password that the application still uses
      activeDeadlineSeconds: 1800
      template:
        spec:
          serviceAccountName: rotate-shop
          restartPolicy: Never
          securityContext:
            { runAsNonRoot: true, runAsUser: 65534, seccompProfile: { type: RuntimeDefault } }
          containers:
            - name: rotate
              image: kubectl # any image with sh and kubectl
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              command:
                - /bin/sh
                - -exc
                - |
                  kubectl wait mysqluser/shop --for=condition=Ready --timeout=5m
                  kubectl rollout status deployment/shop --timeout=5m
                  kubectl delete secret shop-connection --wait=false
                  until version=`kubectl get secret shop-connection -o jsonpath='{.metadata.resourceVersion}'` &&
                    kubectl wait mysqluser/shop --for=jsonpath='{.status.secretVersion}'="$version" --timeout=30s
                  do sleep 5; done
                  kubectl rollout restart deployment/shop
                  kubectl rollout status deployment/shop
