# Alerting rules for Prometheus; see ../guides/monitoring/metrics.md. They expect the job name "aether". One job holds one cluster.
groups:
  - name: aether
    rules:
      - alert: AetherMemberDown
        expr: up{job="aether"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.instance }} does not answer"
          description: "Run: aether health"
      - alert: AetherNoLeader
        expr: absent(aether_raft_is_leader{job="aether"} == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No member leads: the cluster takes no writes and sends no alerts"
          description: "Run: aether health"
      - alert: AetherNoQuorumMargin
        expr: sum(aether_member_running{job="aether"}) == floor(max(aether_raft_voters{job="aether"} > 2) / 2) + 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "One more lost member stops the cluster"
          description: "Run: aether cluster status"
      - alert: AetherMemberBehind
        expr: max by (member) (aether_raft_peer_lag_entries{job="aether"}) > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.member }} is {{ $value }} entries behind"
          description: "Run: aether cluster status"
      - alert: AetherAgentsLost
        expr: max(aether_agents{job="aether", contact="lost"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Lost agents: {{ $value }}"
          description: "Run: aether node list"
      - alert: AetherFenceNeedsPerson
        expr: max(aether_fences_needing_person{job="aether"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A fence waits for an operator"
          description: "Run: aether fence list"
      - alert: AetherWorkloadsUnplaced
        expr: max(aether_workloads_unplaced{job="aether"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Workloads that no node can take: {{ $value }}"
          description: "Run: aether workload list"
      - alert: AetherDeploymentWaits
        expr: max(aether_deployments{job="aether", state="waiting"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "A deployment waits"
          description: "Run: aether app history"
      - alert: AetherBackupFailing
        expr: max(aether_backup_failing{job="aether"}) == 1
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "Backups fail"
          description: "Run: aether backup list"
      - alert: AetherCertificateEnding
        expr: aether_certificate_expiry_timestamp_seconds{job="aether"} - time() < 7 * 86400
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends within a week and was not renewed"
          description: "Run: aether node logs"
      - alert: AetherEventLoopStalls
        expr: rate(aether_event_loop_stalled_seconds_total{job="aether"}[5m]) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.instance }} stands still for more than 5 % of the time"
          description: "Check its processor, disk and swap"
  - name: aether-services
    rules:
      - alert: AetherServiceDown
        expr: max by (tenant, application, service) (aether_service_instances_ready{job="aether"}) == 0 and max by (tenant, application, service) (aether_service_wanted{job="aether"}) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ with $labels.application }}{{ . }}/{{ end }}{{ $labels.service }} has no ready instance"
          description: "Run: aether workload list"
      - alert: AetherServiceRestarts
        expr: max by (tenant, application, service) (increase(aether_service_restarts_total{job="aether"}[15m])) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ with $labels.application }}{{ . }}/{{ end }}{{ $labels.service }} keeps restarting"
          description: "Run: aether workload top"
      - alert: AetherServiceErrors
        expr: max by (tenant, application, service) (rate(aether_service_errors_total{job="aether"}[5m])) / max by (tenant, application, service) (rate(aether_service_requests_total{job="aether"}[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ with $labels.application }}{{ . }}/{{ end }}{{ $labels.service }} fails more than 5 % of its requests"
          description: "Run: aether app status"
      - alert: AetherServiceSlow
        expr: histogram_quantile(0.95, max by (tenant, application, service, le) (rate(aether_service_request_duration_seconds_bucket{job="aether"}[5m]))) > 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ with $labels.application }}{{ . }}/{{ end }}{{ $labels.service }} takes more than 2 s for one request in twenty"
          description: "Run: aether workload top"
      - alert: AetherServiceMemory
        expr: max by (tenant, application, service) (aether_service_memory_bytes{job="aether"} / aether_service_memory_reserved_bytes{job="aether"}) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ with $labels.application }}{{ . }}/{{ end }}{{ $labels.service }} uses more than 90 % of its memory"
          description: "Run: aether workload top"
