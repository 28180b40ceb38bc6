# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF as a single node on this host, with the development settings.
config:
  quorumkit:cluster:
    name: maif-development
    system: maif
    preset: development
    target:
      kind: single-node
      single_node:
        run_on: process
