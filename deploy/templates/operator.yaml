{{- /* Renders the same files as `kubectl apply -k deploy`, with the chart's values applied. Helm
       itself installs the CRDs and creates the namespace. */}}
{{- $hasBackups := dig "enabled" true (.Values.backups | default dict) }}
{{- if and $hasBackups (.Capabilities.APIVersions.Has "mysql.oracle.com/v2/MySQLBackup") }}
{{- fail "Oracle's MySQL operator owns the CRD mysqlbackups.mysql.oracle.com here: install with --set backups.enabled=false, in a namespace other than Oracle's" }}
{{- end }}

{{- $features := .Values.features | default "all" | join "," | nospace }}
{{- $omitted := dict }}
{{- include "mysql-operator.selectFeatures" (dict "features" $features "omitted" $omitted) }}
{{- if not $hasBackups }}
{{- $_ := set $omitted "mysqlbackups" true }}
{{- end }}

{{- /* Lists the files to render, each with the namespace for its objects. */}}
{{- $files := list }}
{{- $names := list "operator/service-account.yaml" "operator/rbac-users.yaml" "operator/agents.yaml" "operator/secrets.yaml" "operator/deployment.yaml" }}
{{- $names = append $names (ternary "everywhere/rbac.yaml" "namespaced/leader.yaml" (empty .Values.watchNamespaces)) }}
{{- if not (hasKey $omitted "volumesnapshots") }}
{{- $names = append $names "operator/snapshots.yaml" }}
{{- end }}
{{- if and .Values.watchNamespaces .Values.readNodes }}
{{- $names = append $names "read-nodes/role.yaml" }}
{{- end }}
{{- range $names }}
{{- $files = append $files (dict "name" .) }}
{{- end }}
{{- range $namespace := .Values.watchNamespaces | default (list "") }}
{{- if $namespace }}
{{- $files = append $files (dict "name" "namespaced/watched/role.yaml" "namespace" $namespace) }}
{{- end }}
{{- if $.Values.openshift }}
{{- $files = append $files (dict "name" "openshift/owners.yaml" "namespace" $namespace) }}
{{- end }}
{{- end }}

{{- range $file := $files }}
{{- range $text := splitList "\n---\n" ($.Files.Get $file.name) }}
{{- $object := fromYaml $text }}
{{- if $file.namespace }}
{{- $_ := set $object.metadata "namespace" $file.namespace }}
{{- $_ := set $object "kind" (trimPrefix "Cluster" $object.kind) }}
{{- with $object.roleRef }}
{{- $_ := set . "kind" "Role" }}
{{- end }}
{{- else if $object.metadata.namespace }}
{{- $_ := set $object.metadata "namespace" $.Release.Namespace }}
{{- end }}
{{- range $object.subjects }}
{{- $_ := set . "namespace" $.Release.Namespace }}
{{- end }}
{{- if $object.rules }}
{{- include "mysql-operator.omitPermissions" (dict "role" $object "omitted" $omitted) }}
{{- end }}
{{- $clusterRole := ternary "mysql-operator-everywhere" "mysql-cluster-operator" $hasBackups }}
{{- include "mysql-operator.renameClusterRole" (dict "object" $object "name" $clusterRole) }}
{{- if eq $object.kind "Deployment" }}
{{- include "mysql-operator.setImages" (dict "deployment" $object "values" $.Values "version" $.Chart.AppVersion) }}
{{- include "mysql-operator.setValues" (dict "deployment" $object "values" $.Values "features" $features) }}
{{- end }}
{{- if or $object.rules (not (hasKey $object "rules")) }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- end }}
