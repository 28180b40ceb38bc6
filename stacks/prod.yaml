# yaml-language-server: $schema=../schema/generated/cluster-spec.schema.json
# The spec that the stacks prod-us-west, prod-us-east, prod-eu-west and prod-global share: three Coordinator members on
# Kubernetes in each region, with the production preset. The primary region accepts writes, and the standby regions
# replicate it. Replace example.com with your domain.
name: coordinator
system: coordinator
preset: production
consensus:
  # Cloud volumes have occasional latency spikes, so the election timeout is longer than the 300ms that suits a LAN.
  election_timeout: 2s
  heartbeat_interval: 200ms
resources:
  requests: { cpu: 500m, memory: 512Mi, storage: 10Gi }
  limits: { memory: 1Gi }
storage:
  # Keep this below the size of the volume.
  max_size: 8GB
backup:
  # The preset enables backups and restore drills. Each region has its own bucket (see below). The pods use their service
  # account's credentials unless you set access_key_id and secret_access_key.
  storage: { type: s3 }
target:
  kind: kubernetes
regions:
  mode: standby
  # Route 53 health checks come from the internet, so each load balancer is public. It requires TLS and authentication.
  dns: { host: coordinator.example.com, zone: example.com }
  # Each region has its own number of members, and a top-level `members` has no effect.
  # Each region uses an existing Kubernetes cluster. Add platform: eks to a region to have the stacks create it (docs/aws.md).
  list:
    - name: us-west
      role: primary
      members: 3
      provider: aws
      exposure: public
      machines: { region: us-west-2 }
      zones: [us-west-2a, us-west-2b, us-west-2c]
      networks: [10.1.0.0/16]
      endpoint: https://us-west.coordinator.example.com
      domain: us-west.internal.example.com
      backups: { bucket: coordinator-backups-us-west, copy_to: us-east }
    - name: us-east
      members: 3
      provider: aws
      exposure: public
      machines: { region: us-east-1 }
      zones: [us-east-1a, us-east-1b, us-east-1c]
      networks: [10.2.0.0/16]
      endpoint: https://us-east.coordinator.example.com
      domain: us-east.internal.example.com
      backups: { bucket: coordinator-backups-us-east, copy_to: us-west }
    - name: eu-west
      members: 3
      provider: aws
      exposure: public
      machines: { region: eu-west-1 }
      zones: [eu-west-1a, eu-west-1b, eu-west-1c]
      networks: [10.3.0.0/16]
      endpoint: https://eu-west.coordinator.example.com
      domain: eu-west.internal.example.com
      backups: { bucket: coordinator-backups-eu-west, copy_to: us-east }
