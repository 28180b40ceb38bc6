# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF as a single node on this host, with the production settings.
# A single node does not survive the loss of its host, and the policy pack warns about that. For production, see prod.yaml.
config:
  quorumkit:cluster:
    name: maif-production
    system: maif
    preset: production
    target:
      kind: single-node
      single_node:
        run_on: process
