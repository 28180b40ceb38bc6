# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Grape Vector Database as a single node on this host, with the staging settings.
config:
  quorumkit:cluster:
    name: grape-staging
    system: grape
    preset: staging
    target:
      kind: single-node
      single_node:
        run_on: process
