# yaml-language-server: $schema=../schema/generated/stack.schema.json
# OllamaMax as a single node on this host, with the high-availability settings.
config:
  quorumkit:cluster:
    name: ollamamax-high-availability
    system: ollamamax
    preset: high-availability
    target:
      kind: single-node
      single_node:
        run_on: process
