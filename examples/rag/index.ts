import * as pulumi from "@pulumi/pulumi";
import { LocalCluster, SingleNode } from "quorumkit";

// The API keys below have neither `key` nor `keyHash`, so the stack generates them.
const auth = { enabled: true };

// MAIF stores the models.
const maif = new SingleNode("registry", {
  name: "registry",
  system: "maif",
  api: { port: 8200 },
  monitoring: { metricsPort: 8201 },
  security: { auth, apiKeys: [{ name: "publisher", permissions: ["data:read", "data:write"] }] },
  // Ollama cannot send a credential when it pulls.
  artifacts: { publicRepositories: ["models/*"] },
});

const registryHost = maif.address.apply((address) => new URL(address).host);
export const embeddingModel = pulumi.interpolate`${registryHost}/models/embedder`;
export const chatModel = pulumi.interpolate`${registryHost}/models/chat`;

// OllamaMax serves the models on three nodes, each with its own Ollama.
const ollamamax = new LocalCluster("gateway", {
  name: "gateway",
  system: "ollamamax",
  members: 3,
  modelServers: { placement: "beside" },
  faultTolerance: { redundancy: { enabled: true, defaultFactor: 2 } },
  security: {
    auth,
    apiKeys: [
      { name: "publisher", permissions: ["cluster:models"] },
      { name: "app", permissions: ["data:inference", "data:read"] },
    ],
  },
  inference: {
    // Models may come only from MAIF. Ollama needs `insecure` for a registry without TLS.
    pulls: { registries: [registryHost], insecure: true },
    // The default port, 11434, may belong to an Ollama that already runs on this host.
    modelServer: { port: 11500 },
  },
});

// Grape stores the vectors, and serves Qdrant's API.
const grape = new SingleNode("search", {
  name: "search",
  system: "grape",
  api: { port: 8400 },
  monitoring: { metricsPort: 8401 },
  security: { auth, apiKeys: [{ name: "app", permissions: ["writer"] }] },
  // For clients of the native API, which may send only text. LangChain and Open WebUI send their own vectors.
  vectors: {
    embedding: {
      url: pulumi.interpolate`${ollamamax.address}/v1`,
      model: embeddingModel,
      apiKey: ollamamax.apiKeys["app"],
    },
  },
});

export const registry = maif.address;
export const gateway = ollamamax.address;
export const search = grape.address;

// These outputs are secret.
export const pushKey = maif.apiKeys["publisher"];
export const pullKey = ollamamax.apiKeys["publisher"];
export const gatewayKey = ollamamax.apiKeys["app"];
export const searchKey = grape.apiKeys["app"];
