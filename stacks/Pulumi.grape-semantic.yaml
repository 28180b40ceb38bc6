# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Like grape-dev, with semantic search through a local Ollama. Run `ollama pull all-minilm` first.
config:
  quorumkit:cluster:
    name: grape-semantic
    system: grape
    preset: development
    vectors:
      embedding:
        url: http://127.0.0.1:11434/v1
        model: all-minilm
    target:
      kind: single-node
