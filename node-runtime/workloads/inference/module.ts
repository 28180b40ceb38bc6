import type { WorkloadCommand, WorkloadModule } from "../module.ts";

function defineDrainCommand(name: "drain" | "undrain", description: string): WorkloadCommand {
  return {
    name,
    description,
    examples: [`${name} models-1/local --config node.yaml`, `${name} models-1 -c node.yaml`],
    argument: { name: "<name>", description: "`<node>/<name>` of a model server, or a node: all of its model servers" },
    run: async ({ config, args: [target = ""] }, output) =>
      (await import("./commands.ts")).drainCommand({ config, name: target, draining: name === "drain" }, output),
  };
}

export const inferenceModule: WorkloadModule = {
  system: "ollamamax",
  load: async () => (await import("./index.ts")).createInferenceWorkload,
  largeBodies: true,
  apiTags: [
    { name: "ollama", description: "Ollama's API over every model server of the cluster" },
    { name: "openai", description: "OpenAI's API over every model server of the cluster" },
    { name: "inference", description: "Model servers, where models are, and why requests went where they went" },
  ],
  commands: [
    {
      name: "models",
      description: "List the models of the cluster, and on which model servers they are.",
      examples: ["models --config node.yaml", "models --config node.yaml --json"],
      run: async (request, output) => (await import("./commands.ts")).modelsCommand(request, output),
    },
    {
      name: "backends",
      description: "List the model servers of the cluster: health, breaker, load, latency, models.",
      examples: ["backends --config node.yaml"],
      run: async (request, output) => (await import("./commands.ts")).backendsCommand(request, output),
    },
    defineDrainCommand(
      "drain",
      "Send no further requests to a model server. What it works on goes on; the drain outlives restarts.",
    ),
    defineDrainCommand("undrain", "Send requests to a drained model server again."),
  ],
};
