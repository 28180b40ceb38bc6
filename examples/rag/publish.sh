#!/usr/bin/env bash
# Copies a model from this host's Ollama to MAIF, and pulls it from there into OllamaMax.
# `ollama push` and `ollama pull` cannot send an API key, so this uses curl.
set -euo pipefail

usage="usage: publish.sh MODEL[:TAG] NAME"
model=${1:?$usage}
name=models/${2:?$usage}
[[ $model == *:* ]] || model+=:latest

output() { pulumi stack output --show-secrets "$1"; }
registry=$(output registry)
push_key=$(output pushKey)
push() { curl -sS --fail-with-body -H "Authorization: Bearer $push_key" "$@"; }

# The manifest lists the weights, the chat template and the parameters.
weights=$(ollama show --modelfile "$model" | sed -n 's/^FROM //p' | sed -n 1p)
store=${weights%/blobs/*}
manifest=$store/manifests/registry.ollama.ai/library/${model/://}
digests=$(grep -oE '"sha256:[0-9a-f]{64}"' "$manifest" | tr -d '"')

for digest in $digests; do
  push -X POST -T - "$registry/v2/$name/blobs/uploads/?digest=$digest" <"$store/blobs/${digest/:/-}"
done
push -T "$manifest" -H 'Content-Type: application/vnd.docker.distribution.manifest.v2+json' "$registry/v2/$name/manifests/latest"

curl -sS --fail-with-body -w '\n' -H "Authorization: Bearer $(output pullKey)" "$(output gateway)/api/pull" \
  -d "{\"model\": \"${registry#http://}/$name\", \"insecure\": true, \"stream\": false}"
