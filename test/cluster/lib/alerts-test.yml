# For `promtool test rules`: all is well for ten minutes, then everything goes wrong.
rule_files: [../../../packaging/prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'triton_state_quorum{instance="a"}', values: 1+0x10 0+0x50 }
      - { series: 'triton_state_quorum{instance="b"}', values: 0+0x60 }
      - { series: 'triton_node_up{node="b"}', values: 1+0x10 0+0x50 }
      - { series: 'up{job="triton-nodes"}', values: 1+0x10 0+0x50 }
      - { series: 'triton_node_disk_bytes{kind="total"}', values: 100+0x60 }
      - { series: 'triton_node_disk_bytes{kind="available"}', values: 16+0x10 14+0x50 }
      - { series: 'triton_node_raid_disks{kind="wanted"}', values: 2+0x60 }
      - { series: 'triton_node_raid_disks{kind="active"}', values: 2+0x10 1+0x50 }
      - { series: triton_node_filesystem_errors, values: 0+0x10 1+0x50 }
      - { series: triton_certificate_expiry_timestamp_seconds, values: 2592700+0x60 }
      - { series: 'triton_short_of_copies{kind="images"}', values: 0+0x10 2+0x50 }
      - { series: triton_objects_lost, values: 0+0x10 1+0x50 }
      - { series: triton_role_restarts_total, values: 1+0x10 1+1x50 }
      - { series: 'triton_service_tasks{service="web",state="desired"}', values: 3+0x60 }
      - { series: 'triton_service_tasks{service="web",state="running"}', values: 3+0x10 0+0x50 }
      - { series: 'triton_service_tasks{service="off",state="desired"}', values: 0+0x60 }
      - { series: 'triton_service_tasks{service="off",state="running"}', values: 0+0x60 }
      - { series: 'triton_service_update{state="paused"}', values: _x11 1+0x50 }
      - { series: 'triton_problem{type="clock",severity="warning"}', values: _x11 1+0x50 }
      - { series: 'triton_problem{type="other",severity="notice"}', values: 1+0x60 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 10m, exp_samples: [] }
      - expr: count(count by (alertname) (ALERTS{alertstate="firing"}))
        eval_time: 50m
        exp_samples: [{ labels: '{}', value: 14 }]
  - interval: 1h
    input_series:
      - { series: triton_backup_last_good_timestamp_seconds, values: 0+0x50 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 35h, exp_samples: [] }
      - expr: count(ALERTS{alertname="TritonBackupOld"})
        eval_time: 40h
        exp_samples: [{ labels: '{}', value: 1 }]
