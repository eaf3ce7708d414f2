# Alerts about berth for Prometheus. docs/reference/monitoring.md says how to use them.
groups:
  - name: berth
    rules:
      - alert: BerthNoMetrics
        expr: absent(berth_agent_info)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus gets no metrics of any berth agent
          description: >-
            The other alerts cannot warn now. Look at the page Targets of Prometheus: it shows why the agents cannot be read.
      # Only the leader exports the list of problems, and with it always berth_problems. The range covers a datacenter
      # that has no other target.
      - alert: BerthLeaderNotScraped
        expr: >-
          (group by (datacenter) (berth_agent_info) or group by (datacenter) (count_over_time(berth_problems[6h])))
          unless on (datacenter) berth_problems
          unless on (datacenter) berth_problem{kind="no-leader"}
          and on () berth_agent_info
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus gets no list of problems from the leader of {{ $labels.datacenter }}
          description: >-
            New problems fire no alert now; `berth doctor` shows them. `berth operator raft list-peers` names the
            leader. Make every server a target, and see on the page Targets of Prometheus why one cannot be read.
      # While the list is missing, this rule repeats its last result, so that no alert resolves without a repair.
      - record: datacenter:berth_problem:held
        expr: >-
          max by (datacenter, id, kind, severity, node, service, what, remedy) (berth_problem)
          or (
          datacenter:berth_problem:held{kind!="no-leader"}
          unless on (datacenter) berth_problems
          and on (datacenter) count_over_time(berth_problems[6h]))
      # These show the list of problems. Each takes the label severity from its problem.
      - alert: BerthNoLeader
        expr: max without (kind) (datacenter:berth_problem:held{kind="no-leader"})
        for: 30s
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthServiceDown
        expr: max without (kind) (datacenter:berth_problem:held{kind="service-down"})
        for: 1m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthChecksCritical
        expr: max without (kind) (datacenter:berth_problem:held{kind=~"service-degraded|host-check"})
        for: 5m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthContainerCrashed
        expr: max without (kind) (datacenter:berth_problem:held{kind="crash"})
        for: 30s
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthHostSilent
        expr: max without (kind) (datacenter:berth_problem:held{kind="host-silent"})
        for: 1m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthDockerSilent
        expr: max without (kind) (datacenter:berth_problem:held{kind="docker-unreachable"})
        for: 1m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthDNSOldCatalog
        expr: max without (kind) (datacenter:berth_problem:held{kind="stale-replica"})
        for: 1m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthServerDiverged
        expr: max without (kind) (datacenter:berth_problem:held{kind="diverged"})
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthClusterProblem
        expr: max without (kind) (datacenter:berth_problem:held{kind="cluster"})
        for: 2m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthNoSpareServer
        expr: max without (kind) (datacenter:berth_problem:held{kind="no-failure-tolerance"})
        for: 5m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      - alert: BerthCertificateExpires
        expr: max without (kind) (datacenter:berth_problem:held{kind=~"tls-expiry|tls-ca-expiry"})
        for: 5m
        annotations:
          summary: "{{ $labels.what }}"
          description: "`berth doctor` names the file and the date. {{ $labels.remedy }}"
      - alert: BerthProblem
        expr: >-
          datacenter:berth_problem:held{
          kind!~"no-leader|service-down|service-degraded|host-check|crash|host-silent",
          kind!~"docker-unreachable|stale-replica|diverged|cluster|no-failure-tolerance|tls-expiry|tls-ca-expiry"}
        for: 5m
        annotations:
          summary: "{{ $labels.what }}"
          description: "{{ $labels.remedy }} `berth doctor` says why."
      # These watch rates and delays, which the list does not have.
      - alert: BerthContainersWait
        expr: min_over_time(berth_docker_dirty[1m]) * on (job, instance) group_left (node) berth_agent_info > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Changes of containers on {{ $labels.node }} are registered late
          description: >-
            Containers have waited for more than a minute until Docker gave their details. Docker is slow or hangs: try `docker ps` and
            `docker inspect` on the host.
      - alert: BerthContainerEventsLost
        expr: increase(berth_docker_events_missed_total[10m]) * on (job, instance) group_left (node) berth_agent_info > 0
        labels: {severity: warning}
        annotations:
          summary: Docker on {{ $labels.node }} did not announce all changes
          description: >-
            berth found these changes itself, up to 30 seconds late, and connects to Docker anew when it happens often. If that does not
            help, restart Docker.
      - alert: BerthContainerRestarts
        expr: >-
          increase(berth_docker_flaps_damped_total[10m]) * on (job, instance) group_left (node) berth_agent_info > 0
          unless on (node) datacenter:berth_problem:held{kind="crash"}
        labels: {severity: warning}
        annotations:
          summary: A container on {{ $labels.node }} restarts again and again
          description: >-
            berth registers the container when it stays up. `berth explain` on that host names the container, and
            `docker logs` shows why it ends.
      - alert: BerthDNSForwardFails
        expr: >-
          rate(berth_dns_failed_total[5m]) / (rate(berth_dns_forwarded_total[5m]) > 0)
          * on (job, instance) group_left (node) berth_agent_info > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} cannot resolve names outside the catalog: {{ $value | humanizePercentage }} of the questions fail"
          description: >-
            No upstream DNS server answers. Ask one yourself from the host: `dig @ADDRESS example.com`. The option `recursors` names the
            servers; without it, they are those of /etc/resolv.conf.
      - alert: BerthDNSUpstreamSilent
        expr: berth_dns_upstream_up * on (job, instance) group_left (node) berth_agent_info == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} gets no answers from the DNS server {{ $labels.upstream }}"
          description: >-
            Other upstream servers are asked instead, if there are any. Repair this one, or remove it from the option `recursors`.
      - alert: BerthDNSOverload
        expr: >-
          (increase(berth_dns_shed_total[5m]) + increase(berth_dns_rate_limited_total[5m]) + increase(berth_dns_socket_drops_total[5m]))
          * on (job, instance) group_left (node) berth_agent_info > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} does not answer all DNS questions: there are too many"
          description: >-
            The option `dns_config.log_queries` shows who asks so much. If all questions are needed, raise `dns_config.rate_limit` and
            `dns_config.max_concurrent`.
      - alert: BerthRaftSlow
        expr: >-
          rate(consul_raft_commitTime_sum[5m]) / rate(consul_raft_commitTime_count[5m])
          * on (job, instance) group_left (node) berth_agent_info > 200
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A write takes {{ $value | humanize }} ms on the leader {{ $labels.node }}
          description: >-
            The disk of a server is slow, or the servers are too far from each other. Give the servers fast disks in one region.
      - alert: BerthBug
        expr: >-
          (increase(berth_dns_panics_total[1h]) > 0 or increase(berth_docker_panics_total[1h]) > 0)
          * on (job, instance) group_left (node, version) berth_agent_info
        labels: {severity: warning}
        annotations:
          summary: berth {{ $labels.version }} on {{ $labels.node }} met a bug, and went on
          description: >-
            One question or one container was left out. Please report the bug, with the ERROR in the log of the agent.
