# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF as a single node on this host, with the high-availability settings.
config:
  quorumkit:cluster:
    name: maif-high-availability
    system: maif
    preset: high-availability
    target:
      kind: single-node
      single_node:
        run_on: process
