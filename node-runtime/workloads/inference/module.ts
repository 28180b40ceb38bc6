import type { WorkloadCommand, WorkloadModule } from "../module.ts";

function defineDrainCommand(name: "drain" | "undrain", description: string): WorkloadCommand {
  return {
    name,
    description,
    examples: [`${name} models-1/local --config node.yaml`, `${name} models-1 -c node.yaml`],
    argument: {
      name: "<name>",
      description: "`<node>/<name>` of a model server, or a node ID for all of its model servers",
    },
    run: async ({ config, args: [target = ""] }, output) =>
      (await import("./commands.ts")).drainCommand({ config, name: target, draining: name === "drain" }, output),
  };
}

export const inferenceModule: WorkloadModule = {
  system: "ollamamax",
  load: async () => (await import("./index.ts")).createInferenceWorkload,
  memoryProfile: "proxy",
  apiTags: [
    { name: "ollama", description: "Ollama's API, served by all model servers of the cluster" },
    { name: "openai", description: "OpenAI's API, served by all model servers of the cluster" },
    { name: "anthropic", description: "Anthropic's Messages API, served by all model servers of the cluster" },
    { name: "inference", description: "Model servers, model placement and routing decisions" },
  ],
  commands: [
    {
      name: "models",
      description: "List the cluster's models and the model servers that have them.",
      examples: ["models --config node.yaml", "models --config node.yaml --json"],
      run: async (request, output) => (await import("./commands.ts")).modelsCommand(request, output),
    },
    {
      name: "backends",
      description: "List the cluster's model servers with their health, circuit breaker, load, latency and models.",
      examples: ["backends --config node.yaml"],
      run: async (request, output) => (await import("./commands.ts")).backendsCommand(request, output),
    },
    {
      name: "usage",
      description: "Show the requests, tokens and remaining quota of each API key, for the entire cluster.",
      examples: ["usage --config node.yaml", "usage Support --config node.yaml --json"],
      argument: { name: "[key]", description: "The name of an API key, to show its usage per day" },
      run: async ({ config, args: [key] }, output) =>
        (await import("./usage/command.ts")).usageCommand(config, key, output),
    },
    defineDrainCommand(
      "drain",
      "Stop sending new requests to a model server. Requests in flight finish, and the drain persists across restarts.",
    ),
    defineDrainCommand("undrain", "Send requests to a drained model server again."),
  ],
};
