# yaml-language-server: $schema=../schema/generated/stack.schema.json
# OllamaMax as a single node on this host, with the development settings.
config:
  quorumkit:cluster:
    name: ollamamax-development
    system: ollamamax
    preset: development
    target:
      kind: single-node
      single_node:
        run_on: process
