# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF as one node on this machine, with the production settings.
# One node does not survive the loss of its host, and the policy pack says so. For real production, see prod.yaml.
config:
  quorumkit:cluster:
    name: maif-production
    system: maif
    preset: production
    target:
      kind: single-node
      single_node:
        run_on: process
