# yaml-language-server: $schema=../schema/generated/stack.schema.json
# What joins the regions of prod.yaml. It names no region of its own, and has nothing inside any of their clusters.
config:
  quorumkit:spec: prod.yaml
