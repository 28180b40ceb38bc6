# yaml-language-server: $schema=../schema/generated/stack.schema.json
# OllamaMax as a single node on this host, with the staging settings.
config:
  quorumkit:cluster:
    name: ollamamax-staging
    system: ollamamax
    preset: staging
    target:
      kind: single-node
      single_node:
        run_on: process
