# yaml-language-server: $schema=../schema/generated/stack.schema.json
# One Grape node as a local process, on port 8080. docs/grape.md has the first requests.
config:
  quorumkit:cluster:
    name: grape-dev
    system: grape
    preset: development
    # For semantic search with a local Ollama, run `ollama pull all-minilm` and add:
    # vectors:
    #   embedding: { url: "http://127.0.0.1:11434/v1", model: all-minilm }
    target:
      kind: single-node
