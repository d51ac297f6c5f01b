# Where both images of this release are. The operator runs REGISTRY/mysql-operator-minimal, and the
# agents and Jobs run REGISTRY/mysql-operator. The tag is the chart's appVersion.
registry: ""
# The image of the agents and Jobs. If it is set, `registry` is ignored. If neither is set, the image
# is mysql-operator:0.7.0.
image: ""
# The operator's image. By default, the operator runs the minimal image from `registry`, or else the
# agents' image.
operatorImage: ""
# Pull Secrets of the operator's Pods. Members pull the agents' image, so also set
# spec.imagePullSecrets in each Cluster.
imagePullSecrets: []
# One replica is the leader; the others are standbys.
replicas: 2
# The optional features: all, core (none of them), or a list of backups, archive, applications, standby,
# verify and dumps. Any value but `all` removes the other features' permissions, and sets the flag
# --restrict-job-access. See docs/features.md.
features: all
# Watch only these namespaces, with a Role in each instead of ClusterRoles. They must exist.
watchNamespaces: []
# With watchNamespaces, set to true to add a ClusterRole that can only get Nodes. The operator then
# sees the out-of-service taint, and the nodes' zones and capacity.
readNodes: false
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
