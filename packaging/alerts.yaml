# Alert rules for Prometheus: name this file under rule_files. See docs/operate.md and docs/node-failure.md.
groups:
  - name: cocoon-net node
    rules:
      - alert: CocoonNetDown
        expr: up == 0 and last_over_time(cocoon_net_serving[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The broker on {{ $labels.instance }} does not answer"
          action: "On the node: systemctl status cocoon-net"
      - alert: CocoonNetNotServing
        expr: cocoon_net_serving == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} gives no addresses to pods and VMs"
          action: "On the node: cocoon-net status, cocoon-net doctor"
      # A node that grows refuses clients that arrive before its next block, and serves them a moment later.
      - alert: CocoonNetPoolExhausted
        expr: >-
          increase(cocoon_net_events_total{event="pool.exhausted"}[10m]) > 0
          unless on (instance)
          (cocoon_net_pool_growing == 1 unless on (instance) cocoon_net_warnings{about="growth"})
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refused a pod or VM because its pool is full"
          action: "On the node: cocoon-net status names the command that enlarges the pool"
      # Brokers up to 0.3.0 report no available addresses.
      - alert: CocoonNetPoolNearlyFull
        expr: >-
          (cocoon_net_addresses_available or sum without (state) (cocoon_net_addresses{state=~"free|cooling"}))
          < 0.1 * sum without (state) (cocoon_net_addresses)
          unless on (instance) cocoon_net_pool_growing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has less than a tenth of pool {{ $labels.pool }} left"
          action: "On the node: cocoon-net status"
      - alert: CocoonNetPoolRunningOut
        expr: cocoon_net_problems{code="pool-filling"} and on (instance) cocoon_net_pool_full_timestamp_seconds > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The pool of {{ $labels.instance }} is forecast to run out"
          action: "On the node: cocoon-net status says when, and how to enlarge it"
      - alert: CocoonNetWarns
        expr: cocoon_net_warnings{about!~"cluster-conflict|store-space"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} warns: {{ $labels.about }}"
          action: "On the node: cocoon-net status has the warning's text and remedy"
      - alert: CocoonNetOtherDhcpServer
        expr: cocoon_net_dhcp_rogue_servers > 0
        labels: { severity: warning }
        annotations:
          summary: "Another DHCP server answers VMs on {{ $labels.instance }}"
          action: "On the node: cocoon-net events names its port and MAC"
  - name: cocoon-net cluster
    rules:
      - alert: CocoonNetNotMember
        expr: cocoon_net_cluster_member == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not a member of its cluster"
          action: "On the node: cocoon-net status says why, cocoon-net store check what is wrong with the store"
      - alert: CocoonNetBlockConflict
        expr: cocoon_net_warnings{about="cluster-conflict"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} and another machine hold the same addresses"
          action: "On the node: cocoon-net status names the other machine; see docs/node-conflicts.md"
      - alert: CocoonNetStoreFilling
        expr: max(cocoon_net_warnings{about="store-space"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The central store is over 70 % of its quota"
          action: "cocoon-net store check"
      - alert: CocoonNetStoreBehind
        expr: cocoon_net_cluster_lag_seconds > 300
        labels: { severity: warning }
        annotations:
          summary: "The central store has lacked the newest leases of {{ $labels.instance }} for five minutes"
          action: "On the node: cocoon-net store check"
      - alert: CocoonNetNodeOver
        expr: increase(cocoon_net_events_total{event="node.over"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The subnet of {{ $labels.instance }} was reassigned: its pods and VMs have lost their addresses"
          action: "On the node: stop the workloads, cocoon-net teardown, cocoon-net init"
      # The leading reclaimer reports these about other nodes.
      - alert: CocoonNetNodeMissing
        expr: increase(cocoon_net_events_total{event="node.missing"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "A node has been silent for long"
          action: "cocoon-net nodes names it. Is its machine off? Then its addresses come back by themselves, or by cocoon-net node forget"
      - alert: CocoonNetNodeCutOff
        expr: increase(cocoon_net_events_total{event="node.running"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A node is silent, but its machine runs"
          action: "cocoon-net nodes names it. There: cocoon-net doctor, and its connection to the store"
      - alert: CocoonNetReclaimSuspended
        expr: increase(cocoon_net_events_total{event="reclaim.suspended"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Many nodes fell silent together: no addresses are taken back"
          action: "Repair network, power or store. If the nodes are dead: cocoon-net reclaim resume"
      - alert: CocoonNetReclaimFailed
        expr: increase(cocoon_net_events_total{event="reclaim.failed"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "A cloud refused to take back a dead node's addresses; the call is retried"
          action: "cocoon-net reclaim list; the event on {{ $labels.instance }} names the call"
