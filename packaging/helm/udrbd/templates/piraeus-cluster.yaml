{{- if and .Values.piraeus.enabled .Values.piraeus.cluster.create }}
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata:
  name: linstorcluster
spec:
  {{- $own := include "udrbd.clusterPods" . | fromYaml }}
  {{- with .Values.nodeSelector }}{{ $_ := set $own "nodeSelector" . }}{{ end }}
  {{- if include "udrbd.tlsNamespace" . }}{{ $_ := set $own "internalTLS" (dict "secretName" (printf "%s-controller-tls" .Release.Name)) }}{{ end }}
  {{- $spec := mergeOverwrite $own .Values.piraeus.cluster.spec }}
  {{- $defaults := .Values.piraeus.cluster.properties | default dict }}
  {{- range $spec.properties }}{{ $defaults = omit $defaults .name }}{{ end }}
  {{- range $name, $value := $defaults }}
  {{- $_ := set $spec "properties" (append ($spec.properties | default list) (dict "name" $name "value" (toJson $value | trimAll "\""))) }}
  {{- end }}
  {{- $patches := append ($spec.patches | default list) (include "udrbd.noModuleLoader" . | fromYaml) }}
  {{- set $spec "patches" $patches | toYaml | nindent 2 }}
{{- end }}
