# yaml-language-server: $schema=../schema/generated/stack.schema.json
# What joins the regions of prod.yaml. It names no region of its own, and has nothing inside any of their clusters.
config:
  # Where the provider starts. Each bucket names its own region, and records have none.
  aws:region: us-west-2
  quorumkit:spec: prod.yaml
