{{- /* These templates modify their argument in place and print nothing. */}}

{{- define "mysql-operator.setValues" }}
{{- $values := .values }}
{{- $_ := set .deployment.spec "replicas" $values.replicas }}
{{- $pod := .deployment.spec.template.spec }}
{{- $_ := set $pod "nodeSelector" $values.nodeSelector }}
{{- range $name := list "imagePullSecrets" "tolerations" "priorityClassName" }}
{{- with index $values $name }}
{{- $_ := set $pod $name . }}
{{- end }}
{{- end }}
{{- if $values.openshift }}
{{- $_ := set $pod "securityContext" (omit $pod.securityContext "runAsUser" "runAsGroup") }}
{{- end }}
{{- $container := first $pod.containers }}
{{- $args := $container.args }}
{{- with $values.watchNamespaces }}
{{- $args = append $args (print "--watch-namespaces=" (join "," .)) }}
{{- end }}
{{- $_ := set $container "args" (concat $args ($values.args | default list)) }}
{{- $_ := set $container "resources" $values.resources }}
{{- end }}

{{- /* With a separate image for the operator, this has the effect of minimal/kustomization.yaml. */}}
{{- define "mysql-operator.setImages" }}
{{- $agentImage := .values.image | default (print "mysql-operator:" .version) }}
{{- $operatorImage := .values.operatorImage }}
{{- if and .values.registry (not .values.image) }}
{{- $registry := trimSuffix "/" .values.registry }}
{{- $agentImage = print $registry "/mysql-operator:" .version }}
{{- $operatorImage = $operatorImage | default (print $registry "/mysql-operator-minimal:" .version) }}
{{- end }}
{{- $template := .deployment.spec.template }}
{{- $container := first $template.spec.containers }}
{{- $_ := set $container "image" ($operatorImage | default $agentImage) }}
{{- if $operatorImage }}
{{- $_ := set $template.metadata.annotations "mysql.oracle.com/agent-image" $agentImage }}
{{- range $container.env }}
{{- if eq .name "OPERATOR_IMAGE" }}
{{- $field := dict "fieldPath" "metadata.annotations['mysql.oracle.com/agent-image']" }}
{{- $_ := set (unset . "value") "valueFrom" (dict "fieldRef" $field) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Like without-backups/kustomization.yaml: removes the permissions on mysqlbackups. */}}
{{- define "mysql-operator.withoutBackups" }}
{{- if .rules }}
{{- $rules := list }}
{{- range $rule := .rules }}
{{- with without $rule.resources "mysqlbackups" "mysqlbackups/status" "mysqlbackups/finalizers" }}
{{- $rules = append $rules (set $rule "resources" .) }}
{{- end }}
{{- end }}
{{- $_ := set . "rules" $rules }}
{{- end }}
{{- end }}

{{- /* Like the kustomizations: renames the ClusterRole whose name Oracle's operator also uses. */}}
{{- define "mysql-operator.renameClusterRole" }}
{{- if and (hasPrefix "ClusterRole" .object.kind) (eq .object.metadata.name "mysql-operator") }}
{{- $_ := set .object.metadata "name" .name }}
{{- if .object.roleRef }}
{{- $_ := set .object.roleRef "name" .name }}
{{- end }}
{{- end }}
{{- end }}
