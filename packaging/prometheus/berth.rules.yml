# Alerts about berth for Prometheus. docs/operations.md says how to use them.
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
      - alert: BerthNoLeader
        expr: >-
          min by (datacenter) (berth_dns_replica_lag_seconds * on (job, instance) group_left (datacenter) berth_agent_info) > 15
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Datacenter {{ $labels.datacenter }} has no leader
          description: >-
            Nothing can be registered or written. DNS goes on with what it knows. Start the servers that are down: more than half of
            them must run. If they are lost for good, see "Most servers are lost" in docs/operations.md.
      - alert: BerthServerDiverged
        expr: max by (datacenter, server) (berth_cluster_server_diverged) == 1
        labels: {severity: critical}
        annotations:
          summary: The server {{ $labels.server }} has other data than the rest of {{ $labels.datacenter }}
          description: >-
            Responses depend on the server that is asked. Delete nothing: this server may be the one with the right data. Run
            `berth operator raft verify`, and see "Servers have diverged" in docs/operations.md.
      - alert: BerthClusterProblem
        expr: >-
          max by (datacenter) (berth_cluster_problems) > max by (datacenter) (berth_cluster_server_diverged)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Datacenter {{ $labels.datacenter }} has servers of another cluster, or agents that are too old for its ACLs
          description: >-
            Run `berth health` on a server. It names the agents and the remedy.
      - alert: BerthNoSpareServer
        expr: max by (datacenter) (berth_cluster_spare_servers) == 0 and max by (datacenter) (berth_cluster_servers) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Datacenter {{ $labels.datacenter }} cannot lose another server
          description: >-
            If one more server fails, nothing can be written. Start the server that is down, or add one: it takes three servers to do
            without one. `berth operator autopilot state` shows which server is not healthy.
      - alert: BerthHostSilent
        expr: max by (datacenter, member) (berth_cluster_member_alive) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The host {{ $labels.member }} does not answer
          description: >-
            DNS leaves out all instances of this host. Look whether the host runs and whether others reach it, then start its agent. If the
            host is gone for good, run `berth force-leave {{ $labels.member }}`.
      - alert: BerthChecksCritical
        expr: berth_checks{status="critical"} * on (job, instance) group_left (node) berth_agent_info > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has critical checks: {{ $value }}"
          description: >-
            DNS leaves out the instances with these checks. The web interface shows what the checks print; so does
            `berth explain CONTAINER`. If it is on purpose, use `berth drain`: then this alert ends.
      - alert: BerthDockerSilent
        expr: berth_docker_up * on (job, instance) group_left (node) berth_agent_info == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Docker does not answer berth on {{ $labels.node }}
          description: >-
            The containers of this host stay registered as they were, and new ones are missing. Look at `systemctl status docker` on the
            host. If Docker runs, the log of berth says why there is no answer.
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
        expr: increase(berth_docker_flaps_damped_total[10m]) * on (job, instance) group_left (node) berth_agent_info > 0
        labels: {severity: warning}
        annotations:
          summary: A container on {{ $labels.node }} restarts again and again
          description: >-
            berth registers the container when it stays up. `berth explain -node {{ $labels.node }}` names the container, and
            `docker logs` shows why it ends.
      - alert: BerthDNSOldCatalog
        expr: >-
          (berth_dns_replica_synced == 0 or berth_dns_replica_lag_seconds > 60)
          * on (job, instance) group_left (node, datacenter) berth_agent_info
          unless on (datacenter)
          min by (datacenter) (berth_dns_replica_lag_seconds * on (job, instance) group_left (datacenter) berth_agent_info) > 15
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: DNS on {{ $labels.node }} answers from an old copy of the catalog
          description: >-
            The agent hears no server. Run `berth members` on the host, and look whether the servers' ports can be reached from there.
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
