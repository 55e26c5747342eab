{{- if and .Values.piraeus.enabled .Values.piraeus.cluster.create }}
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata:
  name: linstorcluster
spec:
  {{- $own := include "udrbd.haController" . | fromYaml }}
  {{- with .Values.nodeSelector }}{{ $_ := set $own "nodeSelector" . }}{{ end }}
  {{- mergeOverwrite $own .Values.piraeus.cluster.spec | toYaml | nindent 2 }}
{{- end }}
