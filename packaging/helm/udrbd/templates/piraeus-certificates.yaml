{{- with $namespace := include "udrbd.tlsNamespace" . }}
{{- $data := dict }}
{{- range $role := list "controller" "satellite" }}
{{- with (lookup "v1" "Secret" $namespace (printf "%s-%s-tls" $.Release.Name $role)).data }}{{ $_ := set $data $role . }}{{ end }}
{{- end }}
{{- /* An upgrade keeps them. The authority's key is not stored, so both are made together. */}}
{{- if lt (len $data) 2 }}
{{- $authority := genCA "linstor-internal-ca" 7300 }}
{{- range $role := list "controller" "satellite" }}
{{- $own := genSignedCert (printf "linstor-%s" $role) nil nil 7300 $authority }}
{{- $_ := set $data $role (dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $own.Cert) "tls.key" (b64enc $own.Key)) }}
{{- end }}
{{- end }}
{{- range $role, $files := $data }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $.Release.Name }}-{{ $role }}-tls
  namespace: {{ $namespace }}
data: {{ toJson $files }}
{{- end }}
{{- end }}
