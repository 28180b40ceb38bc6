# yaml-language-server: $schema=../schema/generated/stack.schema.json
# One Grape node as a local process, on port 8080. docs/quickstart/grape.md has the first requests.
config:
  quorumkit:cluster:
    name: grape-dev
    system: grape
    preset: development
    target:
      kind: single-node
