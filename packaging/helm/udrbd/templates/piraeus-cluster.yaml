{{- if and .Values.piraeus.enabled .Values.piraeus.cluster.create }}
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata:
  name: linstorcluster
spec:
  {{- $own := include "udrbd.haController" . | fromYaml }}
  {{- with .Values.nodeSelector }}{{ $_ := set $own "nodeSelector" . }}{{ end }}
  {{- $spec := mergeOverwrite $own .Values.piraeus.cluster.spec }}
  {{- $patches := append ($spec.patches | default list) (include "udrbd.noModuleLoader" . | fromYaml) }}
  {{- set $spec "patches" $patches | toYaml | nindent 2 }}
{{- end }}
