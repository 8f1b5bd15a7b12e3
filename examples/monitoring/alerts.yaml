# Alert rules for Prometheus. With several trees, repeat the first rule with each one's job.
groups:
  - name: fractal-tree
    rules:
      - alert: FractalTreeNoRoot
        expr: absent(fractal_tree_root_nodes > 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No process is the root"
          runbook: docs/operations/troubleshooting.md#no-root-leads

      - alert: FractalTreeHostDown
        expr: max by (job, node) (fractal_tree_host_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The services of {{ $labels.node }} do not answer"
          runbook: docs/operations/troubleshooting.md#no-root-leads

      - alert: FractalTreeRootFlapping
        expr: changes(max by (job, node) (fractal_tree_root_epoch)[15m:30s]) > 4
        labels: { severity: warning }
        annotations:
          summary: "The root {{ $labels.node }} keeps being taken over"
          runbook: docs/operations/troubleshooting.md#healthy-nodes-are-declared-dead

      - alert: FractalTreeDisconnected
        expr: fractal_tree_nodes_disconnected > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} cannot reach NATS"
          runbook: docs/operations/troubleshooting.md#the-connection-fails-or-times-out

      - alert: FractalTreeNodeUnwell
        expr: sum by (job, node) (fractal_tree_nodes{state=~"CONNECTING|DEGRADED|FAILED"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} misses a child, members or its parent"
          runbook: docs/operations/troubleshooting.md#a-node-does-not-become-synchronized

      - alert: FractalTreeNodeTroubled
        expr: max by (job, node) (fractal_tree_root_troubled_nodes) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.node }} have a trouble"
          runbook: docs/operations/troubleshooting.md#a-node-has-a-trouble

      - alert: FractalTreeRestartLoop
        expr: increase(fractal_tree_restarts_total[10m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "Children of {{ $labels.node }} keep restarting"
          runbook: docs/operations/troubleshooting.md#a-child-keeps-restarting

      - alert: FractalTreeCallsFailing
        expr: |
          sum by (job, name) (rate(fractal_tree_call_duration_seconds_count{name!~"ft[-.].*", status!~"completed|cancelled"}[5m]))
            / sum by (job, name) (rate(fractal_tree_call_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5 % of the calls of {{ $labels.name }} fail"
          runbook: docs/operations/troubleshooting.md#calls-are-refused-or-end-as-unknown

      - alert: FractalTreeHandlersQueueing
        expr: histogram_quantile(0.99, sum by (job, node, le) (rate(fractal_tree_handler_wait_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Calls wait more than a second for a handler at {{ $labels.node }}"
          runbook: docs/operations/troubleshooting.md#claims-locks-or-calls-are-slow

      - alert: FractalTreeTasksUnrunnable
        expr: fractal_tree_tasks_unrunnable > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "No worker can run {{ $value }} tasks"
          runbook: docs/operations/troubleshooting.md#a-task-does-not-reach-its-worker

      - alert: FractalTreeTasksWaiting
        expr: fractal_tree_tasks_longest_wait_seconds > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A task has waited for {{ $value | humanizeDuration }}"
          runbook: docs/operations/troubleshooting.md#a-task-does-not-reach-its-worker
