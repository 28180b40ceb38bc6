# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The default stack of `npm start`: one Coordinator node as a local process. Its data is kept in ~/.local/state/quorumkit/dev.
config:
  quorumkit:cluster:
    name: dev
    system: coordinator
    preset: development
