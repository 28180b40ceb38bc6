# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Three OllamaMax nodes as local processes on ports 8080, 8090 and 8100, each with its own Ollama on port 11434, 11444
# or 11454. `ollama` must be on PATH, or QUORUMKIT_OLLAMA must point to it. Any node serves every model:
#
#   OLLAMA_HOST=127.0.0.1:8080 ollama pull llama3.2:1b
#   OLLAMA_HOST=127.0.0.1:8080 ollama run llama3.2:1b
config:
  quorumkit:cluster:
    name: ollamamax-dev
    system: ollamamax
    preset: development
    members: 3
    fault_tolerance:
      # The preset assumes a single node. This keeps a model available if one Ollama fails.
      redundancy: { enabled: true, default_factor: 2 }
    model_servers:
      placement: beside
    target:
      kind: local-cluster
      local_cluster:
        port_step: 10
