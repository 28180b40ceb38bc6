# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Grape on the local Docker host: three members, a load balancer on port 8000, and monitoring. `npm run images` builds the images.
config:
  quorumkit:cluster:
    name: grape
    system: grape
    members: 3
    consensus:
      # The containers share disks and CPUs, so elections wait longer than on a LAN.
      election_timeout: 1s
      heartbeat_interval: 100ms
    resources:
      requests: { cpu: 250m, memory: 512Mi }
      limits: { cpu: "2", memory: 2Gi }
    backup:
      # Backups go to a local volume. In production, use storage: { type: s3, bucket: … }, and keep a copy of the output backupPassword.
      enabled: true
    load_balancer:
      http_port: 8000
      timeouts: { connect: 1s }
    target:
      kind: compose
