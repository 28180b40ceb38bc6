# yaml-language-server: $schema=../schema/generated/cluster-spec.schema.json
# The spec that the stacks local-west, local-east and local-north share: three regions as three namespaces of one local
# Kubernetes cluster. It only demonstrates failover (docs/quickstart/multi-region.md). For real regions, see prod.yaml.
name: coordinator
system: coordinator
consensus:
  # The nodes may share a disk, so elections wait longer than on a LAN.
  election_timeout: 2s
  heartbeat_interval: 200ms
resources:
  requests: { cpu: 100m, memory: 256Mi, storage: 10Gi }
  limits: { memory: 1Gi }
storage:
  max_size: 8GB
backup:
  # Standby mode requires backups. A region with one member can write them to a volume.
  enabled: true
load_balancer:
  service_type: ClusterIP
  # With ClusterIP, TLS is off by default.
  tls: { enabled: true }
observability:
  prometheus: { enabled: false }
target:
  kind: kubernetes
  kubernetes:
    balancers: 1
    # The policies identify a region by its networks, and these regions share one pod network.
    network_policies: { enabled: false }
regions:
  mode: standby
  # Endpoints and domains are the DNS names of Services, so no external load balancer or DNS zone is needed.
  list:
    - name: west
      role: primary
      members: 1
      endpoint: https://coordinator-public.west.svc.cluster.local
      domain: west.svc.cluster.local
    - name: east
      members: 1
      endpoint: https://coordinator-public.east.svc.cluster.local
      domain: east.svc.cluster.local
    - name: north
      role: witness
      domain: north.svc.cluster.local
