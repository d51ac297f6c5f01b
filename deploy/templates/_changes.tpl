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
{{- if ne .features "all" }}
{{- $args = concat $args (list "--restrict-job-access" (print "--features=" .features)) }}
{{- end }}
{{- range $values.args }}
{{- if regexMatch "^--?features(=|$)" . }}
{{- fail "args: set the value features instead of the flag --features, so that the permissions match" }}
{{- end }}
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

{{- /* Validates .features as the operator does, and adds the permissions that they do not need to .omitted. */}}
{{- define "mysql-operator.selectFeatures" }}
{{- $table := include "mysql-operator.featureTable" . | fromYaml }}
{{- $known := keys $table.requires | sortAlpha }}
{{- $selected := splitList "," .features }}
{{- if has .features (list "all" "core") }}
{{- $selected = ternary $known list (eq .features "all") }}
{{- end }}
{{- range $name := $selected }}
{{- if not (has $name $known) }}
{{- fail (printf "features: there is no feature %q: use all, core, or a list of %s" $name (join ", " $known)) }}
{{- end }}
{{- range get $table.requires $name }}
{{- if not (has . $selected) }}
{{- fail (printf "features: %s requires %s: add %s to the list" $name . .) }}
{{- end }}
{{- end }}
{{- end }}
{{- range $permission, $features := $table.permissions }}
{{- $_ := set $.omitted $permission true }}
{{- range $features }}
{{- if has . $selected }}
{{- $_ := unset $.omitted $permission }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Removes the keys of .omitted from .role: a resource with its subresources, or "RESOURCE VERB". */}}
{{- define "mysql-operator.omitPermissions" }}
{{- $rules := list }}
{{- range $rule := .role.rules }}
{{- range $resource := $rule.resources }}
{{- if pick $.omitted $resource (splitList "/" $resource | first) }}
{{- $_ := set $rule "resources" (without $rule.resources $resource) }}
{{- end }}
{{- range $verb := $rule.verbs }}
{{- if hasKey $.omitted (print $resource " " $verb) }}
{{- $_ := set $rule "verbs" (without $rule.verbs $verb) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $rule.resources }}
{{- $rules = append $rules $rule }}
{{- end }}
{{- end }}
{{- $_ := set .role "rules" $rules }}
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
