# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The global resources that the regions of prod.yaml share. This stack belongs to no region and deploys nothing into their clusters.
config:
  # The AWS provider's default region. Each bucket sets its own region, and DNS records are global.
  aws:region: us-west-2
  quorumkit:spec: prod.yaml
