# The image of operator and agents.
image: mysql-operator:0.1.0
# For the operator's Pods. Members pull the same image: give each Cluster spec.imagePullSecrets too.
imagePullSecrets: []
# One acts, the others take over when it ends.
replicas: 2
# Watch only these namespaces, with a Role in each instead of ClusterRoles. They must exist.
watchNamespaces: []
backups:
  # false: leave out the Backup CRD, to run beside Oracle's operator.
  enabled: true
# true: let OpenShift choose the user id, and add the permissions that its check of owners needs.
openshift: false
# More flags of the operator: README.md has all of them.
args: []
resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 512Mi
nodeSelector:
  kubernetes.io/os: linux
tolerations: []
priorityClassName: ""
