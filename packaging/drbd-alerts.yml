# Alerts for Prometheus: put this file where rule_files of prometheus.yml finds it. The label "name" is the resource,
# "instance" the host. Those without udrbd_ in their expression work with drbd-reactor's exporter, too.
# Clusters are kept apart by every label but "instance": give each cluster its own job, or a label such as "cluster".
groups:
  - name: drbd
    rules:
      - alert: DrbdSplitBrain
        expr: udrbd_resource_problem{problem=~"split-brain|unrelated-data"} == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: split brain'
          description: "Two hosts were written to while disconnected, and do not replicate. 'drbdadm why {{ $labels.name }}' shows the changes on each."
      - alert: DrbdQuorumLost
        expr: drbd_device_quorum == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: quorum lost'
          description: "I/O waits or ends in errors. 'drbdadm why {{ $labels.name }}' says which hosts or disks are missing."
      - alert: DrbdDiskFailed
        expr: drbd_device_unintentionaldiskless == 1 or drbd_device_state{drbd_device_state="Failed"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: no disk'
          description: 'The disk of volume {{ $labels.volume }} failed or was detached. Data are served by peers alone.'
      - alert: DrbdIoHangs
        expr: udrbd_resource_problem{problem=~"disk-hangs|peer-hangs"} == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: I/O hangs'
          description: "The disk or a peer does not complete requests. 'drbdadm why --cluster {{ $labels.name }}' says which."
      - alert: DrbdIoSuspended
        # Lost quorum has its own alert.
        expr: udrbd_resource_problem{problem=~"suspended-user|suspended-no-data|suspended-fencing|io-fails"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: I/O is suspended or fails ({{ $labels.problem }})'
          description: "Programs that use the device hang, or get errors. 'drbdadm why {{ $labels.name }}' prints the command that helps."
      - alert: DrbdNodeUnfit
        expr: udrbd_resource_problem{problem=~"engine-defect|votes-not-stored|blank-disk-waits|reader-blocks|removed-node-votes|unreadable-scrub-record"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: {{ $labels.problem }}'
          description: "'drbdadm why {{ $labels.name }}' explains it."
      - alert: DrbdClusterProblem
        # From 'udrbd status --metrics', through the textfile collector of node_exporter.
        expr: max without (instance) (udrbd_cluster_problem) == 1
        for: 5m
        annotations:
          summary: '{{ $labels.name }}: {{ $labels.problem }}'
          description: "'udrbd status' on any node explains it."
      - alert: DrbdBadBlocks
        expr: udrbd_device_bad_blocks > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: {{ $value }} blocks cannot be read'
          description: "No disk has a copy, and reads of them fail until they are written. 'drbdadm why {{ $labels.name }}' names them."
      - alert: DrbdDamagedBlocks
        expr: udrbd_scrub_damaged_blocks > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: a scrub has found {{ $value }} damaged blocks'
          description: "They can be read, and a resync can copy them. 'drbdadm why {{ $labels.name }}' prints the command that repairs them."
      - alert: DrbdScrubOverdue
        # Any node may have done it. Where none has ever ended, the time counts from the start of the first.
        expr: >-
          time() - (max without (instance, minor) (udrbd_scrub_last_finished_timestamp_seconds)
          or min without (instance, minor) (udrbd_scrub_started_timestamp_seconds)) > 40 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }}: no scrub of volume {{ $labels.volume }} has ended for 40 days'
          description: "The timer scrubs every 30 days. 'journalctl -u drbd-scrub@{{ $labels.name }}' on the Primary says what has stopped it."
      - alert: DrbdSpaceLow
        expr: udrbd_resource_problem{problem="low-space"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: little space left for the disk'
          description: 'The disk is a sparse file, and its file system has less than 10 % free. Writes wait when it is full.'
      - alert: DrbdSpaceRunsOut
        expr: >-
          predict_linear(udrbd_device_filesystem_free_bytes[1h], 4 * 3600) < 0
          and udrbd_device_filesystem_free_bytes < udrbd_device_filesystem_promised_bytes
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: no space for the disk within 4 hours'
          description: 'The disk of volume {{ $labels.volume }} is a sparse file, and its file system fills up. Writes wait when it is full.'
      - alert: DrbdBackupOld
        # Any node may have taken it. Where none has succeeded yet, the time counts from when backups were turned on.
        expr: >-
          time() - (max without (instance, minor) (udrbd_backup_last_success_timestamp_seconds) > 0
          or min without (instance, minor) (udrbd_backup_expected_since_timestamp_seconds)
          or max without (instance, minor) (udrbd_backup_last_success_timestamp_seconds)) > 36 * 3600
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }}: no good backup of volume {{ $labels.volume }} for two nights'
          description: "On no host has 'udrbd backup' succeeded since. Of the nightly timer, 'journalctl -u drbd-backup@{{ $labels.name }}' says why. After a one-time backup, delete its record in /var/lib/drbd/backups."
      - alert: DrbdCertificateExpires
        expr: udrbd_resource_problem{problem="certificate-expires"} == 1
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: a certificate expires soon, or has expired'
          description: "After that the nodes cannot connect again. 'drbdadm why {{ $labels.name }}' names the file and the date."
      - alert: DrbdPeerGone
        expr: drbd_connection_state{drbd_connection_state="Connected"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: {{ $labels.conn_name }} is not connected'
          description: 'Writes are stored on one disk fewer.'
      - alert: DrbdOutOfSync
        expr: drbd_peerdevice_outofsync_bytes > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: {{ $value | humanize1024 }}B differ from {{ $labels.conn_name }}'
          description: 'The peer has had out-of-sync blocks for an hour.'
      - alert: DrbdResyncStalled
        expr: >-
          drbd_peerdevice_outofsync_bytes > 0
          and delta(drbd_peerdevice_outofsync_bytes[15m]) == 0
          and ignoring (volume, drbd_connection_state) drbd_connection_state{drbd_connection_state="Connected"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }}: resync with {{ $labels.conn_name }} stands still'
          description: "The peer is connected and has out-of-sync blocks, but nothing is copied: the resync is paused, or a verify found the differences. 'drbdadm why {{ $labels.name }}' says which."
