# Which alerts fire when something fails: `promtool test rules` evaluates them on these metrics.
rule_files: [../../packaging/prometheus/berth.rules.yml]
evaluation_interval: 15s
tests:
  - name: no agent can be read
    interval: 15s
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="BerthNoMetrics"}', value: 1}

  - name: dc1 has several problems, dc2 lost its leader, dc3 has one server and is well
    interval: 15s
    input_series:
      - {series: 'berth_agent_info{job="berth", instance="a", node="app-1", datacenter="dc1", version="1.0"}', values: '1x80'}
      - {series: 'berth_agent_info{job="berth", instance="b", node="app-2", datacenter="dc1", version="1.0"}', values: '1x80'}
      - {series: 'berth_agent_info{job="berth", instance="c", node="app-3", datacenter="dc2", version="1.0"}', values: '1x80'}
      - {series: 'berth_agent_info{job="berth", instance="d", node="app-4", datacenter="dc3", version="1.0"}', values: '1x80'}
      - {series: 'berth_cluster_servers{job="berth", instance="a", datacenter="dc1"}', values: '3x80'}
      - {series: 'berth_cluster_spare_servers{job="berth", instance="a", datacenter="dc1"}', values: '0x80'}
      - {series: 'berth_cluster_member_alive{job="berth", instance="a", datacenter="dc1", member="app-1"}', values: '1x80'}
      - {series: 'berth_cluster_member_alive{job="berth", instance="a", datacenter="dc1", member="db-5"}', values: '0x80'}
      - {series: 'berth_cluster_servers{job="berth", instance="d", datacenter="dc3"}', values: '1x80'}
      - {series: 'berth_cluster_spare_servers{job="berth", instance="d", datacenter="dc3"}', values: '0x80'}
      - {series: 'berth_dns_replica_lag_seconds{job="berth", instance="a"}', values: '0x80'}
      - {series: 'berth_dns_replica_lag_seconds{job="berth", instance="b"}', values: '0+15x80'}
      - {series: 'berth_dns_replica_lag_seconds{job="berth", instance="c"}', values: '0+15x80'}
      - {series: 'berth_dns_replica_lag_seconds{job="berth", instance="d"}', values: '0x80'}
      - {series: 'berth_dns_replica_synced{job="berth", instance="b"}', values: '1x80'}
      - {series: 'berth_dns_forwarded_total{job="berth", instance="a"}', values: '0+10x80'}
      - {series: 'berth_dns_failed_total{job="berth", instance="a"}', values: '0+1x80'}
      - {series: 'berth_dns_forwarded_total{job="berth", instance="d"}', values: '7x80'}
      - {series: 'berth_dns_failed_total{job="berth", instance="d"}', values: '7x80'}
      - {series: 'berth_dns_upstream_up{job="berth", instance="a", upstream="@10.0.0.53:53"}', values: '0x80'}
      - {series: 'berth_dns_shed_total{job="berth", instance="b"}', values: '0+5x80'}
      - {series: 'berth_dns_rate_limited_total{job="berth", instance="b"}', values: '0x80'}
      - {series: 'berth_dns_socket_drops_total{job="berth", instance="b"}', values: '0x80'}
      - {series: 'berth_dns_panics_total{job="berth", instance="b"}', values: '0x70 1x10'}
      - {series: 'berth_checks{job="berth", instance="a", status="critical"}', values: '2x80'}
      - {series: 'berth_checks{job="berth", instance="b", status="maintenance"}', values: '2x80'}
      - {series: 'berth_docker_up{job="berth", instance="a"}', values: '1x80'}
      - {series: 'berth_docker_up{job="berth", instance="b"}', values: '0x80'}
      - {series: 'berth_docker_dirty{job="berth", instance="a"}', values: '3x80'}
      - {series: 'berth_docker_dirty{job="berth", instance="b"}', values: '3 0x79'}
      - {series: 'berth_docker_events_missed_total{job="berth", instance="b"}', values: '0x70 1x10'}
      - {series: 'berth_docker_flaps_damped_total{job="berth", instance="a"}', values: '0x70 1x10'}
      - {series: 'consul_raft_commitTime_sum{job="berth", instance="a"}', values: '0+3000x80'}
      - {series: 'consul_raft_commitTime_count{job="berth", instance="a"}', values: '0+10x80'}
    promql_expr_test:
      - expr: count by (alertname, datacenter, member, node) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="BerthNoLeader", datacenter="dc2"}', value: 1}
          - {labels: '{alertname="BerthNoSpareServer", datacenter="dc1"}', value: 1}
          - {labels: '{alertname="BerthHostSilent", datacenter="dc1", member="db-5"}', value: 1}
          - {labels: '{alertname="BerthChecksCritical", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDockerSilent", node="app-2"}', value: 1}
          - {labels: '{alertname="BerthContainersWait", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthContainerEventsLost", node="app-2"}', value: 1}
          - {labels: '{alertname="BerthContainerRestarts", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDNSOldCatalog", datacenter="dc1", node="app-2"}', value: 1}
          - {labels: '{alertname="BerthDNSForwardFails", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDNSUpstreamSilent", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDNSOverload", node="app-2"}', value: 1}
          - {labels: '{alertname="BerthRaftSlow", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthBug", node="app-2"}', value: 1}

  - name: a server of dc1 has diverged, dc2 has a cluster conflict, dc3 is well
    interval: 15s
    input_series:
      - {series: 'berth_agent_info{job="berth", instance="a", node="s1", datacenter="dc1", version="1.0"}', values: '1x80'}
      - {series: 'berth_cluster_server_diverged{datacenter="dc1", server="s1"}', values: '0x80'}
      - {series: 'berth_cluster_server_diverged{datacenter="dc1", server="s2"}', values: '1x80'}
      - {series: 'berth_cluster_problems{datacenter="dc1"}', values: '1x80'}
      - {series: 'berth_cluster_server_diverged{datacenter="dc2", server="s1"}', values: '0x80'}
      - {series: 'berth_cluster_problems{datacenter="dc2"}', values: '1x80'}
      - {series: 'berth_cluster_server_diverged{datacenter="dc3", server="s1"}', values: '0x80'}
      - {series: 'berth_cluster_problems{datacenter="dc3"}', values: '0x80'}
    promql_expr_test:
      - expr: count by (alertname, datacenter, server) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="BerthServerDiverged", datacenter="dc1", server="s2"}', value: 1}
          - {labels: '{alertname="BerthClusterProblem", datacenter="dc2"}', value: 1}
