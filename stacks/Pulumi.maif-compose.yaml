# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF on the local Docker host: three members, a load balancer on port 8000, and monitoring. `npm run images` builds the images.
#
# For Docker Swarm: npx quorumkit compose-file --stack maif-compose --swarm --output maif-swarm. Swarm cannot publish a port on
# localhost only, so set target.compose.publish_address to 0.0.0.0 for clients outside the stack. See docs/compose-file.md.
config:
  quorumkit:cluster:
    name: maif
    system: maif
    members: 3
    consensus:
      # The containers share disks and CPUs, so elections wait longer than on a LAN.
      election_timeout: 1s
      heartbeat_interval: 100ms
    resources:
      requests: { cpu: 250m, memory: 256Mi }
      limits: { cpu: "2", memory: 1Gi }
    # Backups are off, because Swarm has no volume that the members can share. With a bucket, they work on both:
    # backup: { enabled: true, storage: { type: s3, bucket: … } }
    load_balancer:
      http_port: 8000
      timeouts: { connect: 1s }
    target:
      kind: compose
