# yaml-language-server: $schema=../schema/generated/stack.schema.json
# OllamaMax on the local Docker host: three nodes, each with its own Ollama, plus a load balancer, Prometheus,
# Alertmanager, Grafana and exporters. `npm run images` builds the node and load balancer images.
#
#   OLLAMA_HOST=127.0.0.1:8000 ollama pull llama3.2:1b
config:
  quorumkit:cluster:
    name: ollamamax
    system: ollamamax
    members: 3
    consensus:
      # The containers share disks and CPUs with each other and with the models, so elections wait longer than on a LAN.
      election_timeout: 1s
      heartbeat_interval: 100ms
    resources:
      requests: { cpu: 250m, memory: 256Mi }
      limits: { cpu: "2", memory: 1Gi }
    model_servers:
      # Enough for models of a few billion parameters on a laptop. To give each Ollama a GPU, set gpus: { count: 1 }.
      requests: { cpu: 500m, memory: 1Gi }
      limits: { cpu: "4", memory: 4Gi }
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
