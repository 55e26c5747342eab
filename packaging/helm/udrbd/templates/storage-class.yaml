{{- if and .Values.piraeus.enabled .Values.piraeus.storageClass.name }}
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ .Values.piraeus.storageClass.name }}
provisioner: linstor.csi.linbit.com
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
parameters:
  {{- range $name, $value := .Values.piraeus.storageClass.parameters }}
  {{ $name }}: {{ $value | quote }}
  {{- end }}
{{- end }}
