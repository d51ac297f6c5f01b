# The image of the operator and the agents.
image: mysql-operator:0.1.0
# Pull Secrets of the operator's Pods. Members pull the same image, so also set
# spec.imagePullSecrets in each Cluster.
imagePullSecrets: []
# One replica is the leader; the others are standbys.
replicas: 2
# Watch only these namespaces, with a Role in each instead of ClusterRoles. They must exist.
watchNamespaces: []
backups:
  # Set to false to omit the Backup CRD and run beside Oracle's operator.
  enabled: true
# Set to true to let OpenShift choose the user ID, and to add the permissions that it requires for
# setting owner references.
openshift: false
# Additional operator flags; see docs/reference/flags.md.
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
