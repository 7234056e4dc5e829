# Alert rules for Prometheus. They expect the label `pair` on both servers of a pair: see docs/operate/monitoring.md.
groups:
  - name: lockstep
    rules:
      - alert: LockstepDown
        expr: max by(pair) (lockstep_serving) == 0 or sum by(pair) (up{job="lockstep"}) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: no server is active. On either machine: lockstep'
      - alert: LockstepTwoServe
        expr: sum by(pair) (lockstep_serving) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: both servers report that they are active. On either machine: lockstep'
      - alert: LockstepNotProtected
        expr: min by(pair) (lockstep_protected) == 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: the failure of one server would stop service. On either machine: lockstep'
      - alert: LockstepMessagesMissing
        expr: max by(pair) (lockstep_salvage_pending) > 0 or max by(pair) (lockstep_store_lost_messages) > 0
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: messages that were or may have been acknowledged are missing. For the next step, on either machine: lockstep'
      - alert: LockstepOpenProblems
        expr: max by(pair) (lockstep_problems) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: there are open problems. On either machine: lockstep problems'
      - alert: LockstepShareAway
        expr: min by(pair) (lockstep_share_reachable) == 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: the share or the witness is not responding. The pair stays in service, but no server could take over'
      - alert: LockstepDiskFills
        expr: predict_linear(lockstep_store_free_bytes[6h], 86400) < 0 or lockstep_store_free_bytes / lockstep_store_disk_bytes < 0.1
        for: 10m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}, {{ $labels.server }}: the disk of the store will be full within a day, or is nearly so'
      - alert: LockstepDropsMessages
        expr: increase(lockstep_dropped_total[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: messages were dropped, because a queue was full or they had expired'
      - alert: LockstepForwardStopped
        expr: lockstep_forward_connected == 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: forward {{ $labels.forward }} is not sending. On either machine: lockstep forward list'
      - alert: LockstepForwardDrops
        expr: increase(lockstep_forward_drops_total{reason!~"age|expired|purged"}[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: forward {{ $labels.forward }} has dropped messages ({{ $labels.reason }})'
      - alert: LockstepCollectsNothing
        expr: lockstep_queue_collecting == 0 or lockstep_forward_collecting == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: {{ $labels.queue }}{{ $labels.forward }} collects no messages. On either machine: lockstep'
      - alert: LockstepQueueFull
        expr: lockstep_queue_fill_ratio >= 0.95 unless on(pair, queue) lockstep_queue_capped
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} is full'
      # These go on through a failover, in which the numbers are briefly absent and then come from the other server.
      - alert: LockstepQueueFills
        expr: max without(instance, server) (last_over_time(lockstep_queue_room_seconds[1m])) < 3600 unless on(pair, queue) last_over_time(lockstep_queue_capped[1m])
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} will be full within an hour. For the reason: lockstep queue show'
      - alert: LockstepQueueDeep
        expr: max without(instance, server) (last_over_time(lockstep_queue_ready_messages[1m]) + last_over_time(lockstep_queue_unacknowledged_messages[1m])) > 10000 unless on(pair, queue) last_over_time(lockstep_queue_parked[1m])
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} has more than 10,000 messages. For the reason: lockstep queue show'
      # A durable subscription exists to wait for its client.
      - alert: LockstepQueueOld
        expr: max without(instance, server) (last_over_time(lockstep_queue_waiting_seconds{queue!~"subscription#.*"}[1m])) > 900 unless on(pair, queue) last_over_time(lockstep_queue_parked[1m])
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} has a message older than 15 minutes. For the reason: lockstep queue show'
      - alert: LockstepQueueNoConsumer
        expr: max without(instance, server) (last_over_time(lockstep_queue_consumers{queue!~"subscription#.*"}[1m]) == 0 and last_over_time(lockstep_queue_ready_messages[1m]) > 0) unless on(pair, queue) last_over_time(lockstep_queue_parked[1m])
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} has messages and no consumer. For the reason: lockstep queue show'
      - alert: LockstepQueueStalled
        expr: max without(instance, server, cause) (last_over_time(lockstep_queue_stalled{cause!~"delayed|noConsumer"}[1m])) == 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} is not moving. For the reason: lockstep queue show'
      - alert: LockstepQueueDeadLetters
        expr: max without(instance, server) (last_over_time(lockstep_queue_dead_letters[1m])) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.pair }}: queue {{ $labels.queue }} has dead letters. For the reason: lockstep queue show'
      - alert: LockstepLdapDown
        expr: lockstep_ldap_available == 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: no LDAP server is available. For the reason: lockstep doctor'
      - alert: LockstepForwardFills
        expr: lockstep_forward_room_seconds < 8 * 3600 and lockstep_forward_connected == 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.pair }}: the queue of forward {{ $labels.forward }} will be full within 8 hours'
