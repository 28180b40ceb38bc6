# yaml-language-server: $schema=node_modules/quorumkit/dist/kit/schema/generated/cluster-spec.schema.json
# The spec that all stacks share. Replace example.com with your domain.
name: orders
system: coordinator
preset: production
consensus:
  # Cloud volumes have occasional latency spikes.
  election_timeout: 2s
  heartbeat_interval: 200ms
resources:
  requests: { cpu: 500m, memory: 512Mi, storage: 10Gi }
  limits: { memory: 1Gi }
storage: { max_size: 8GB }
backup:
  storage: { type: s3 }
target: { kind: kubernetes }
regions:
  mode: standby
  # A new zone for a subdomain, so the other records of your domain stay where they are.
  # Clients need no CA file for the ACM certificate, and AWS renews it.
  dns: { host: api.orders.example.com, zone: orders.example.com, create_zone: true, certificate: acm }
  list:
    - name: us-west
      role: primary
      members: 3
      platform: eks
      exposure: public
      machines: { region: us-west-2 }
      zones: [us-west-2a, us-west-2b, us-west-2c]
      networks: [10.1.0.0/16]
      endpoint: https://us-west.orders.example.com
      domain: us-west.internal.orders.example.com
      backups: { copy_to: us-east }
    - name: us-east
      members: 3
      platform: eks
      exposure: public
      machines: { region: us-east-1 }
      zones: [us-east-1a, us-east-1b, us-east-1c]
      networks: [10.2.0.0/16]
      endpoint: https://us-east.orders.example.com
      domain: us-east.internal.orders.example.com
      backups: { copy_to: us-west }
    - name: eu-west
      members: 3
      platform: eks
      exposure: public
      machines: { region: eu-west-1 }
      zones: [eu-west-1a, eu-west-1b, eu-west-1c]
      networks: [10.3.0.0/16]
      endpoint: https://eu-west.orders.example.com
      domain: eu-west.internal.orders.example.com
      backups: { copy_to: us-east }
