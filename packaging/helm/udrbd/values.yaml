# Required: the image made from packaging/Containerfile. Changing it reloads the daemons, one node at a time.
image: ''
imagePullPolicy: IfNotPresent
# For the pods of this chart. Piraeus's pods use the operator's pull secret.
imagePullSecrets: []

# The nodes that get udrbd. Default: all.
nodeSelector: {}
tolerations:
  - operator: Exists

# On the node: where releases are kept. It must be writable, and allow programs.
directory: /opt/udrbd

# The daemon's variables (docs/settings.md). A change applies from a node's next boot.
settings: {}

# Each volume's disks are compared this often, at night, and repaired where a majority decides (docs/scrub.md). 0: never.
scrubEveryDays: 30

capabilities:
  # To enter the namespaces of the node's process 1.
  - SYS_ADMIN
  - SYS_CHROOT
  - SYS_PTRACE
  # To load the modules of thin LVM, snapshots and LUKS, as Piraeus's module loader does.
  - SYS_MODULE
  # Only for nodes without systemd, whose daemon has the rights of the pod that started it.
  - MKNOD
  - CHOWN
  - NET_ADMIN
  - DAC_OVERRIDE
  - IPC_LOCK
  - SYS_RESOURCE
  - SYS_NICE

# Of the installer's pod, not of the daemon.
resources:
  requests: { cpu: 10m, memory: 64Mi }

podMonitor:
  # For the Prometheus operator. It takes the place of Piraeus's PodMonitor of the satellites.
  create: false
  labels: {}

piraeus:
  # Needs the operator's CRDs. With false, only the daemon is installed.
  enabled: true
  # In the pod network, every restart of a satellite interrupts replication.
  hostNetwork: true
  # The operator's namespace. The chart puts certificates there, so that satellites accept only LINSTOR's controller.
  # Empty: none, and port 3366 is left open to whoever reaches a node.
  tlsNamespace: piraeus-datastore
  # Your own certificates for the satellites, as internalTLS in LinstorSatelliteConfiguration. Set cluster.spec.internalTLS too.
  # Needed where the chart is rendered without access to the cluster, as by Argo CD.
  satelliteTLS: {}
  # For the satellites on the nodes above, as in LinstorSatelliteConfiguration.
  storagePools: []
  # Without a request, busy pods starve a satellite. It then fails its liveness probe, and delays the daemon's reconnects, whose handlers it runs.
  satelliteResources:
    requests: { cpu: 250m }
  haArguments:
    - --v=1
    # Peers miss a Primary while its daemon reloads or restarts. The HA controller's own 5 s take that for a lost node.
    - --fail-over-timeout=18s
    - --drbd-status-interval=2s
    - --reconcile-interval=1s
    # With a grace period, an evicted pod stays until Kubernetes has given its node up. It cannot write anyway.
    - --grace-period-seconds=0
  cluster:
    # With false, an existing LinstorCluster needs the patch that `helm get notes` shows.
    create: true
    # Defaults for all volumes, also existing ones: a storage class cannot be changed. `spec.properties` go first.
    properties:
      # A peer is pinged after 1 s of silence, and lost 2 s later.
      DrbdOptions/Net/ping-int: 1
      DrbdOptions/Net/ping-timeout: 20
      # Otherwise each connect, as after a reload, waits for ping-timeout.
      DrbdOptions/Net/socket-check-timeout: 1
    # More of the LinstorCluster's spec.
    spec: {}
  storageClass:
    # Empty: none.
    name: udrbd
    parameters:
      csi.storage.k8s.io/fstype: ext4
      # LINSTOR adds a diskless tiebreaker on a third node.
      linstor.csi.linbit.com/placementCount: '2'
      property.linstor.csi.linbit.com/DrbdOptions/Net/protocol: C
      property.linstor.csi.linbit.com/DrbdOptions/Net/rr-conflict: retry-connect
      property.linstor.csi.linbit.com/DrbdOptions/Resource/quorum: majority
      property.linstor.csi.linbit.com/DrbdOptions/Resource/on-no-quorum: suspend-io
      property.linstor.csi.linbit.com/DrbdOptions/Resource/on-no-data-accessible: suspend-io
      property.linstor.csi.linbit.com/DrbdOptions/Resource/on-suspended-primary-outdated: force-secondary
