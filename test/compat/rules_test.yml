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

  - name: the hosts of dc1 are slow or overloaded, the others are well
    interval: 15s
    input_series:
      - {series: 'berth_agent_info{job="berth", instance="a", node="app-1", datacenter="dc1", version="1.0"}', values: '1x80'}
      - {series: 'berth_agent_info{job="berth", instance="b", node="app-2", datacenter="dc1", version="1.0"}', values: '1x80'}
      - {series: 'berth_agent_info{job="berth", instance="c", node="app-3", datacenter="dc2", version="1.0"}', values: '1x80'}
      - {series: 'berth_agent_info{job="berth", instance="d", node="app-4", datacenter="dc3", version="1.0"}', values: '1x80'}
      - {series: 'berth_problems{job="berth", instance="a", datacenter="dc1"}', values: '0x80'}
      - {series: 'berth_problems{job="berth", instance="c", datacenter="dc2"}', values: '0x80'}
      - {series: 'berth_problems{job="berth", instance="d", datacenter="dc3"}', values: '0x80'}
      - {series: 'berth_dns_forwarded_total{job="berth", instance="a"}', values: '0+10x80'}
      - {series: 'berth_dns_failed_total{job="berth", instance="a"}', values: '0+1x80'}
      - {series: 'berth_dns_forwarded_total{job="berth", instance="d"}', values: '7x80'}
      - {series: 'berth_dns_failed_total{job="berth", instance="d"}', values: '7x80'}
      - {series: 'berth_dns_upstream_up{job="berth", instance="a", upstream="@10.0.0.53:53"}', values: '0x80'}
      - {series: 'berth_dns_shed_total{job="berth", instance="b"}', values: '0+5x80'}
      - {series: 'berth_dns_rate_limited_total{job="berth", instance="b"}', values: '0x80'}
      - {series: 'berth_dns_socket_drops_total{job="berth", instance="b"}', values: '0x80'}
      - {series: 'berth_dns_panics_total{job="berth", instance="b"}', values: '0x70 1x10'}
      - {series: 'berth_docker_dirty{job="berth", instance="a"}', values: '3x80'}
      - {series: 'berth_docker_dirty{job="berth", instance="b"}', values: '3 0x79'}
      - {series: 'berth_docker_events_missed_total{job="berth", instance="b"}', values: '0x70 1x10'}
      - {series: 'berth_docker_flaps_damped_total{job="berth", instance="a"}', values: '0x70 1x10'}
      - {series: 'consul_raft_commitTime_sum{job="berth", instance="a"}', values: '0+3000x80'}
      - {series: 'consul_raft_commitTime_count{job="berth", instance="a"}', values: '0+10x80'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="BerthContainersWait", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthContainerEventsLost", node="app-2"}', value: 1}
          - {labels: '{alertname="BerthContainerRestarts", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDNSForwardFails", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDNSUpstreamSilent", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthDNSOverload", node="app-2"}', value: 1}
          - {labels: '{alertname="BerthRaftSlow", node="app-1"}', value: 1}
          - {labels: '{alertname="BerthBug", node="app-2"}', value: 1}

  - name: each problem fires one alert, also when several agents export it
    interval: 15s
    input_series:
      - {series: 'berth_agent_info{job="berth", instance="a", node="app-1"}', values: '1x80'}
      - {series: 'berth_docker_flaps_damped_total{job="berth", instance="a"}', values: '0x50 1x30'}
      - {series: 'berth_problem{instance="b", id="no-leader", kind="no-leader"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="no-leader", kind="no-leader"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="service-down", kind="service-down"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="service-degraded", kind="service-degraded"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="host-check", kind="host-check"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="crash", kind="crash", node="app-1", severity="critical", what="Container pay crashed", remedy="Start it."}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="host-silent", kind="host-silent"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="docker-unreachable", kind="docker-unreachable"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="stale-replica", kind="stale-replica"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="diverged", kind="diverged"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="cluster", kind="cluster"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="no-failure-tolerance", kind="no-failure-tolerance"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="tls-expiry", kind="tls-expiry"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="tls-ca-expiry", kind="tls-ca-expiry"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="disk-full", kind="disk-full"}', values: '1x80'}
      - {series: 'berth_problem{instance="a", id="of-a-later-version", kind="of-a-later-version"}', values: '1x80'}
    promql_expr_test:
      - expr: count by (alertname, id) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="BerthNoLeader", id="no-leader"}', value: 1}
          - {labels: '{alertname="BerthServiceDown", id="service-down"}', value: 1}
          - {labels: '{alertname="BerthChecksCritical", id="service-degraded"}', value: 1}
          - {labels: '{alertname="BerthChecksCritical", id="host-check"}', value: 1}
          - {labels: '{alertname="BerthContainerCrashed", id="crash"}', value: 1}
          - {labels: '{alertname="BerthHostSilent", id="host-silent"}', value: 1}
          - {labels: '{alertname="BerthDockerSilent", id="docker-unreachable"}', value: 1}
          - {labels: '{alertname="BerthDNSOldCatalog", id="stale-replica"}', value: 1}
          - {labels: '{alertname="BerthServerDiverged", id="diverged"}', value: 1}
          - {labels: '{alertname="BerthClusterProblem", id="cluster"}', value: 1}
          - {labels: '{alertname="BerthNoSpareServer", id="no-failure-tolerance"}', value: 1}
          - {labels: '{alertname="BerthCertificateExpires", id="tls-expiry"}', value: 1}
          - {labels: '{alertname="BerthCertificateExpires", id="tls-ca-expiry"}', value: 1}
          - {labels: '{alertname="BerthProblem", id="disk-full"}', value: 1}
          - {labels: '{alertname="BerthProblem", id="of-a-later-version"}', value: 1}
    alert_rule_test:
      - alertname: BerthContainerCrashed
        eval_time: 15m
        exp_alerts:
          - exp_labels: {id: crash, node: app-1, severity: critical, what: Container pay crashed, remedy: Start it.}
            exp_annotations: {summary: Container pay crashed, description: Start it. `berth doctor` says why.}

  - name: only the leader of dc1 cannot be scraped, from minute 5 to 25; meanwhile its problem ends
    interval: 15s
    input_series:
      - {series: 'berth_agent_info{instance="a", datacenter="dc1"}', values: '1x19 stale _x79 1x20'}
      - {series: 'berth_problems{instance="a", datacenter="dc1"}', values: '1x19 stale _x79 0x20'}
      - {series: 'berth_problem{instance="a", datacenter="dc1", kind="service-down"}', values: '1x19 stale'}
      - {series: 'berth_agent_info{instance="b", datacenter="dc1"}', values: '1x120'}
      - {series: 'berth_agent_info{instance="c", datacenter="dc2"}', values: '1x120'}
      - {series: 'berth_problems{instance="c", datacenter="dc2"}', values: '1x19 0x100'}
      - {series: 'berth_problem{instance="c", datacenter="dc2", kind="crash"}', values: '1x19 stale'}
    promql_expr_test:
      - expr: &firing count by (alertname, datacenter) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - &down {labels: '{alertname="BerthServiceDown", datacenter="dc1"}', value: 1}
      - expr: *firing
        eval_time: 24m
        exp_samples:
          - *down
          - &unscraped {labels: '{alertname="BerthLeaderNotScraped", datacenter="dc1"}', value: 1}
      - {expr: *firing, eval_time: 25m, exp_samples: []}

  - name: dc1 has no leader from minute 5 to 10, and then one that is no target
    interval: 15s
    input_series:
      - {series: 'berth_agent_info{instance="b", datacenter="dc1"}', values: '1x80'}
      - {series: 'berth_problems{instance="b", datacenter="dc1"}', values: '1x19 stale'}
      - {series: 'berth_problem{instance="b", datacenter="dc1", kind="service-down"}', values: '1x19 stale'}
      - {series: 'berth_problem{instance="b", datacenter="dc1", kind="no-leader"}', values: '_x20 1x19 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: [*down, {labels: '{alertname="BerthNoLeader", datacenter="dc1"}', value: 1}]
      - {expr: *firing, eval_time: 15m, exp_samples: [*down, *unscraped]}

  - name: the only target of dc1 is gone for good
    interval: 1m
    input_series:
      - {series: 'berth_agent_info{instance="a", datacenter="dc1"}', values: '1x5 stale'}
      - {series: 'berth_problems{instance="a", datacenter="dc1"}', values: '1x5 stale'}
      - {series: 'berth_problem{instance="a", datacenter="dc1", kind="service-down"}', values: '1x5 stale'}
      - {series: 'berth_agent_info{instance="c", datacenter="dc2"}', values: '1x400'}
      - {series: 'berth_problems{instance="c", datacenter="dc2"}', values: '0x400'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6h, exp_samples: [*down, *unscraped]}
      - {expr: *firing, eval_time: 6h10m, exp_samples: []}
