# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Coordinator as a single node on this host, with the development settings.
config:
  quorumkit:cluster:
    name: coordinator-development
    system: coordinator
    preset: development
    target:
      kind: single-node
      single_node:
        run_on: process
