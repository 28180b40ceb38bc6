# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Three Coordinator members on the local Docker host, with a load balancer, Prometheus, Alertmanager, Grafana and
# exporters. `npm run images` builds the node and load balancer images.
config:
  quorumkit:cluster:
    name: coordinator
    system: coordinator
    members: 3
    consensus:
      # The containers share disks and CPUs, so the election timeout is longer than the 300ms that suits a LAN.
      election_timeout: 1s
      heartbeat_interval: 100ms
    resources:
      requests: { cpu: 250m, memory: 256Mi }
      limits: { cpu: "2", memory: 1Gi }
    backup:
      # Nightly full backups and incremental backups to a local volume, and a restore drill every Sunday. In
      # production, use storage: { type: s3, bucket: … }, and keep a copy of the output backupPassword.
      enabled: true
    load_balancer:
      http_port: 8000
      # The nodes are on this host, so a node that does not accept a connection within a second is down.
      timeouts: { connect: 1s }
    target:
      kind: compose
