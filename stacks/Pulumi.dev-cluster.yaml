# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Three Coordinator members as local processes, on ports 8080, 8090 and 8100. Set `members: 5` to add two, and `members: 3`
# to remove them again. Their data is kept in ~/.local/state/quorumkit/dev-cluster.
config:
  quorumkit:cluster:
    name: dev-cluster
    system: coordinator
    preset: development
    members: 3
    target:
      kind: local-cluster
      local_cluster:
        port_step: 10
