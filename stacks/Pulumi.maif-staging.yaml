# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF as a single node on this host, with the staging settings.
config:
  quorumkit:cluster:
    name: maif-staging
    system: maif
    preset: staging
    target:
      kind: single-node
      single_node:
        run_on: process
