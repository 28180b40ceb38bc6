// Generated from schema/ by `npm run generate`. Edit the schema, not this file.
export const systems: Readonly<Record<string, string>> = {
  "coordinator": "replicated task coordination",
  "ollamamax": "inference, by the Ollama beside each node",
  "grape": "vectors",
  "maif": "artifacts"
};
