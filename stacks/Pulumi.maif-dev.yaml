# yaml-language-server: $schema=../schema/generated/stack.schema.json
# One MAIF node as a local process, on port 8080. docs/quickstart/maif.md has the first requests.
config:
  quorumkit:cluster:
    name: maif-dev
    system: maif
    preset: development
    target:
      kind: single-node
