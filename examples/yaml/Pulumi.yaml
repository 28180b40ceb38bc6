name: yaml
description: Three Coordinator members on this host, in Pulumi YAML
runtime: yaml
config:
  logLevel:
    type: string
    default: info
resources:
  orders:
    type: quorumkit:local-cluster:LocalCluster
    properties:
      name: orders
      system: coordinator
      members: 3
      target:
        kind: local-cluster
      monitoring:
        logLevel: ${logLevel}
outputs:
  address: ${orders.address}
  adminToken: ${orders.adminToken}
  configChecksums: ${orders.configChecksums}
  tryIt: ${orders.tryIt}
