apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: &labels
    app.kubernetes.io/name: udrbd
    app.kubernetes.io/instance: {{ .Release.Name }}
spec:
  selector:
    matchLabels: *labels
  # A pod whose daemon refuses the reload does not get ready, and so the rollout stops there.
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1}
  template:
    metadata:
      labels: *labels
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9942"
    spec:
      hostPID: true
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: system-node-critical
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: installer
          {{- include "udrbd.image" . | nindent 10 }}
          command:
            - udrbd-node
            - serve
            {{- /* After `helm upgrade --reuse-values` from 0.2 there is no such value. */}}
            {{- if hasKey .Values "scrubEveryDays" }}
            - --scrub-every={{ int .Values.scrubEveryDays }}
            {{- end }}
            - {{ .Values.directory | quote }}
            - /etc/udrbd-pod/uninstall
            {{- range $name, $value := .Values.settings }}
            - {{ printf "%s=%v" $name $value | replace "$" "$$" | quote }}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 9942}
          readinessProbe:
            httpGet: {path: /ready, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 15
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: {{ toJson .Values.capabilities }}
            seccompProfile: {type: Unconfined}
            appArmorProfile: {type: Unconfined}
            seLinuxOptions: {type: spc_t, level: s0}
          volumeMounts:
            - {name: releases, mountPath: {{ .Values.directory | quote }}}
            # Read-only, so that no command in this pod can start a daemon in it.
            - {name: run, mountPath: /run/udrbd, readOnly: true}
            - {name: pod, mountPath: /etc/udrbd-pod}
      volumes:
        - name: releases
          hostPath: {path: {{ .Values.directory | quote }}, type: DirectoryOrCreate}
        - name: run
          hostPath: {path: /run/udrbd, type: DirectoryOrCreate}
        - name: pod
          downwardAPI:
            items:
              - path: uninstall
                fieldRef: {fieldPath: "metadata.annotations['udrbd/uninstall']"}
