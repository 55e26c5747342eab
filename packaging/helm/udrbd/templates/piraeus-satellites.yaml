{{- if .Values.piraeus.enabled }}
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata:
  name: {{ .Release.Name }}
spec:
  {{- with .Values.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  {{- with .Values.piraeus.storagePools }}
  storagePools: {{ toJson . }}
  {{- end }}
  {{- if include "udrbd.tlsNamespace" . }}
  internalTLS: {secretName: {{ .Release.Name }}-satellite-tls}
  {{- end }}
  podTemplate:
    spec:
      {{- if .Values.piraeus.hostNetwork }}
      hostNetwork: true
      {{- end }}
      initContainers:
        - {name: drbd-module-loader, $patch: delete}
        - {name: drbd-shutdown-guard, $patch: delete}
        {{- include "udrbd.toolsContainer" . | nindent 8 }}
      containers:
        # The installer's pod serves the same metrics.
        - {name: drbd-reactor, $patch: delete}
        # It shakes hands for the kernel module's TLS. udrbd's daemon does that itself.
        - {name: ktls-utils, $patch: delete}
        - name: linstor-satellite
          command: [/udrbd/bin/with-node-daemon, --configures, /usr/bin/piraeus-entry.sh]
          {{- with .Values.piraeus.satelliteResources }}
          resources: {{ toJson . }}
          {{- end }}
          env:
            # For `kubectl exec`.
            - {name: PATH, value: "/udrbd/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
          volumeMounts:
            {{- include "udrbd.toolsMounts" . | nindent 12 }}
      volumes:
        {{- range list "lib-modules" "usr-src" "run-systemd-system" "run-drbd-shutdown-guard" "systemd-bus-socket" }}
        - {name: {{ . }}, $patch: delete}
        {{- end }}
        {{- include "udrbd.toolsVolumes" . | nindent 8 }}
{{- end }}
