# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Grape Vector Database as a single node on this host, with the development settings.
config:
  quorumkit:cluster:
    name: grape-development
    system: grape
    preset: development
    target:
      kind: single-node
      single_node:
        run_on: process
