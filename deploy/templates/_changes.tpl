{{- /* Both templates modify their argument in place and print nothing. */}}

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
{{- $_ := set $container "image" $values.image }}
{{- $_ := set $container "resources" $values.resources }}
{{- end }}

{{- /* Like without-backups/kustomization.yaml: removes the permissions on mysqlbackups, and renames
       the ClusterRole so that it does not collide with Oracle's. */}}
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
{{- if and (hasPrefix "ClusterRole" .kind) (eq .metadata.name "mysql-operator") }}
{{- $_ := set .metadata "name" "mysql-cluster-operator" }}
{{- with .roleRef }}
{{- $_ := set . "name" "mysql-cluster-operator" }}
{{- end }}
{{- end }}
{{- end }}
