# Alert rules for a triton data center. `triton metrics setup` writes a copy.
groups:
  - name: triton
    rules:
      - alert: TritonNoLeader
        expr: max by (job) (triton_state_quorum) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The data center has no leader. Start its stopped nodes.

      - alert: TritonNodeLost
        expr: min by (job, node) (triton_node_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Node {{ $labels.node }} is lost. Start it, or run triton node remove.

      - alert: TritonScrapeFailing
        expr: up{job="triton-nodes"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} does not answer Prometheus. Run triton status.

      - alert: TritonDiskFilling
        expr: >-
          triton_node_disk_bytes{kind="available"} / ignoring (kind)
          triton_node_disk_bytes{kind="total"} < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left.

      - alert: TritonRaidDegraded
        expr: >-
          triton_node_raid_disks{kind="active"} < ignoring (kind)
          triton_node_raid_disks{kind="wanted"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The RAID of node {{ $labels.instance }} is short of a disk. Run triton status.

      - alert: TritonFilesystemDamaged
        expr: triton_node_filesystem_errors > 0
        labels: { severity: critical }
        annotations:
          summary: The file system of node {{ $labels.instance }} has errors. Run triton status.

      - alert: TritonCertificateExpiring
        expr: triton_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 30 days.

      - alert: TritonCopiesMissing
        expr: max by (job, kind) (triton_short_of_copies) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} {{ $labels.kind }} have too few copies. Run triton status."

      - alert: TritonObjectsLost
        expr: max by (job) (triton_objects_lost) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} objects have no readable copy. Run triton status."

      - alert: TritonBackupOld
        expr: time() - max by (job) (triton_backup_last_good_timestamp_seconds) > 36 * 3600
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: There is no good backup of the last 36 hours. Run triton status.

      - alert: TritonRoleRestarting
        expr: increase(triton_role_restarts_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.role }} role of {{ $labels.instance }} keeps restarting. Run triton log.

  - name: triton-services
    rules:
      # These are the problems of `triton status` that no other rule covers.
      - alert: TritonProblem
        expr: >-
          triton_problem{severity!="notice",
          type!~"node|disk|raid|filesystem|ca|service|objects|images"}
        for: 5m
        annotations:
          summary: >-
            The {{ $labels.kind }} {{ $labels.name }} has a problem of type {{ $labels.type }}.
            Run triton status.

      - alert: TritonServiceShortOfTasks
        expr: >-
          triton_service_tasks{state="running"} < ignoring (state)
          triton_service_tasks{state="desired"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            Service {{ $labels.service }} of {{ $labels.account }} has only {{ $value }} running tasks.
            Run docker service ps.

      - alert: TritonServiceDown
        expr: >-
          triton_service_tasks{state="running"} == 0 and ignoring (state)
          triton_service_tasks{state="desired"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Service {{ $labels.service }} of {{ $labels.account }} has no running task. Run docker service ps.

      - alert: TritonServiceUpdateFailed
        expr: triton_service_update{state=~"paused|rollback_paused"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The update of {{ $labels.service }} of {{ $labels.account }} is paused. Deploy again, or
            run docker service rollback.
