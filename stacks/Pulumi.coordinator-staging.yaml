# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Coordinator as a single node on this host, with the staging settings.
config:
  quorumkit:cluster:
    name: coordinator-staging
    system: coordinator
    preset: staging
    target:
      kind: single-node
      single_node:
        run_on: process
