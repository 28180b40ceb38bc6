// Generated from schema/ by `npm run generate`. Edit the schema, not this file.
export const systems: Readonly<Record<string, string>> = {
  "coordinator": "replicated task queue",
  "ollamamax": "inference gateway for Ollama",
  "grape": "vector database",
  "maif": "artifact store and OCI registry"
};
