{{- define "udrbd.image" -}}
image: {{ required "Set 'image' to the image made from packaging/Containerfile." .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
{{- end }}

{{/* What a pod of Piraeus's needs to get the tools. */}}
{{- define "udrbd.toolsContainer" -}}
- name: udrbd-tools
  {{- include "udrbd.image" . | nindent 2 }}
  command: [udrbd-node, tools, /udrbd]
  securityContext:
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
    # To read the node's run directory.
    seLinuxOptions: {type: spc_t, level: s0}
  volumeMounts:
    - {name: udrbd-tools, mountPath: /udrbd}
    - {name: udrbd-run, mountPath: /run/udrbd, readOnly: true}
{{- end }}

{{- define "udrbd.toolsMounts" -}}
- {name: udrbd-tools, mountPath: /udrbd}
- {name: udrbd-proc, mountPath: /run/udrbd-proc}
- {name: udrbd-run, mountPath: /run/udrbd}
{{- end }}

{{- define "udrbd.toolsVolumes" -}}
- {name: udrbd-tools, emptyDir: {}}
- {name: udrbd-proc, emptyDir: {}}
- {name: udrbd-run, hostPath: {path: /run/udrbd, type: DirectoryOrCreate}}
{{- end }}

{{/* The part of a LinstorCluster's spec. On a node with the kernel module, the images' own tools are used. */}}
{{- define "udrbd.clusterPods" -}}
highAvailabilityController:
  podTemplate:
    spec:
      initContainers:
        {{- include "udrbd.toolsContainer" . | nindent 8 }}
      containers:
        - name: ha-controller
          command: [/udrbd/bin/with-node-daemon, /agent]
          args: {{ toJson .Values.piraeus.haArguments }}
          # It evicts by the last status that it got, however old. Without a request, busy pods starve its drbdsetup.
          resources: {requests: {cpu: 100m}}
          volumeMounts:
            {{- include "udrbd.toolsMounts" . | nindent 12 }}
      volumes:
        {{- include "udrbd.toolsVolumes" . | nindent 8 }}
{{- /* Operators before 2.10 reject the field. */}}
{{- $definition := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "linstorclusters.piraeus.io" }}
{{- if or (not $definition) (contains "\"nfsServer\":" (toJson $definition.spec)) }}
nfsServer:
  podTemplate:
    spec:
      initContainers:
        {{- include "udrbd.toolsContainer" . | nindent 8 }}
      containers:
        - name: nfs-server
          # In place of the image's command.
          args: [/udrbd/bin/with-node-daemon, --systemd, /usr/lib/systemd/systemd]
          volumeMounts:
            {{- include "udrbd.toolsMounts" . | nindent 12 }}
      volumes:
        {{- include "udrbd.toolsVolumes" . | nindent 8 }}
{{- end }}
{{- end }}

{{/*
A patch of a LinstorCluster's. Helm creates that before the LinstorSatelliteConfiguration, and a satellite that the
operator starts in between would load the kernel module.
*/}}
{{- define "udrbd.noModuleLoader" -}}
target: {kind: LinstorSatellite}
patch: |
  - op: add
    path: /spec/patches/-
    value:
      target: {kind: DaemonSet, name: linstor-satellite}
      patch: |
        apiVersion: apps/v1
        kind: DaemonSet
        metadata: {name: linstor-satellite}
        spec:
          template:
            spec:
              initContainers:
                - {name: drbd-module-loader, $patch: delete}
                - {name: drbd-shutdown-guard, $patch: delete}
{{- end }}

{{/*
The operator's namespace, if this chart makes the certificates by which satellites accept only LINSTOR's controller; else empty.
Without access to the cluster it is empty too: each rendering would make other certificates.
*/}}
{{- define "udrbd.tlsNamespace" -}}
{{- with .Values.piraeus }}
{{- $namespace := dig "tlsNamespace" "piraeus-datastore" . }}
{{- if and .enabled .cluster.create $namespace (not (hasKey (.cluster.spec | default dict) "internalTLS")) }}
{{- if lookup "v1" "Namespace" "" $namespace }}{{ $namespace }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
