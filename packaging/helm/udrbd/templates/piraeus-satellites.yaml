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
  {{- if .Values.piraeus.satelliteTLS }}
  internalTLS: {{ toJson .Values.piraeus.satelliteTLS }}
  {{- else if include "udrbd.tlsNamespace" . }}
  internalTLS: {secretName: {{ .Release.Name }}-satellite-tls}
  {{- else if and .Values.piraeus.hostNetwork (dig "tlsNamespace" "piraeus-datastore" .Values.piraeus) }}
  {{- fail (print
    "Anyone who reaches port 3366 of a node could delete its volumes. The chart makes certificates for LINSTOR only if it creates the "
    "LinstorCluster without an internalTLS of yours, and can see the operator's namespace (piraeus.tlsNamespace), which 'helm template' "
    "and Argo CD cannot. Set piraeus.satelliteTLS and the cluster's internalTLS, as docs/kubernetes.md shows. "
    "If you protect the port in another way, set piraeus.tlsNamespace to \"\".") }}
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
