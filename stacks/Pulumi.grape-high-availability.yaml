# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Grape Vector Database as a single node on this host, with the high-availability settings.
config:
  quorumkit:cluster:
    name: grape-high-availability
    system: grape
    preset: high-availability
    target:
      kind: single-node
      single_node:
        run_on: process
