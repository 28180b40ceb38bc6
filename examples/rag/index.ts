import * as pulumi from "@pulumi/pulumi";
import { LocalCluster, SingleNode } from "quorumkit";

// MAIF stores the embedding model.
const maif = new SingleNode("registry", {
  name: "registry",
  system: "maif",
  api: { port: 8200 },
  monitoring: { metricsPort: 8201 },
});

const registryHost = maif.address.apply((address) => new URL(address).host);
export const model = pulumi.interpolate`${registryHost}/models/embedder`;

// OllamaMax runs the model on three nodes, each with its own Ollama.
const ollamamax = new LocalCluster("gateway", {
  name: "gateway",
  system: "ollamamax",
  members: 3,
  modelServers: { placement: "beside" },
  faultTolerance: { redundancy: { enabled: true, defaultFactor: 2 } },
  inference: {
    // Models may come only from MAIF. Ollama needs `insecure` for a registry without TLS.
    pulls: { registries: [registryHost], insecure: true },
    // The default port, 11434, may belong to an Ollama that already runs on this host.
    modelServer: { port: 11500 },
  },
});

// Grape embeds documents and queries through OllamaMax.
const grape = new SingleNode("search", {
  name: "search",
  system: "grape",
  api: { port: 8400 },
  monitoring: { metricsPort: 8401 },
  vectors: { embedding: { url: pulumi.interpolate`${ollamamax.address}/v1`, model } },
});

export const registry = maif.address;
export const gateway = ollamamax.address;
export const search = grape.address;
