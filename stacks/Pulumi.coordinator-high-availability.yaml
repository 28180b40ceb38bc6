# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Coordinator as a single node on this host, with the high-availability settings.
config:
  quorumkit:cluster:
    name: coordinator-high-availability
    system: coordinator
    preset: high-availability
    target:
      kind: single-node
      single_node:
        run_on: process
