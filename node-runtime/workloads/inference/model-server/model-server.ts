/** Describes the node's own Ollama to the engine supervisor. */
import { join } from "node:path";
import { type EngineOptions, EngineSupervisor } from "../../../process/engine-supervisor.ts";
import { managedModelsDirectory, type InferenceSettings } from "../settings.ts";
import { locateOllama, takeLine } from "./child.ts";

interface ModelServerOptions extends Pick<EngineOptions, "environment" | "log" | "backoff" | "stopMilliseconds"> {
  /** Read before every start of the process. */
  settings: () => Pick<InferenceSettings, "modelServer" | "keepAlive">;
  /** `storage.data_dir`. */
  dataDirectory: string;
}

export function createModelServer({ settings, dataDirectory, ...options }: ModelServerOptions): EngineSupervisor {
  const models = managedModelsDirectory(dataDirectory);
  return new EngineSupervisor({
    ...options,
    name: "the model server",
    section: "inference.model_server",
    home: join(dataDirectory, "model-server"),
    logLine: (line) => takeLine(line, options.log),
    workerArgument: "runner",
    command: async () => {
      const { modelServer, keepAlive } = settings();
      return {
        binary: await locateOllama(modelServer.binary, options.environment),
        args: ["serve"],
        env: {
          OLLAMA_KEEP_ALIVE: `${keepAlive}ms`,
          ...modelServer.environment,
          OLLAMA_HOST: `127.0.0.1:${modelServer.port}`,
          OLLAMA_MODELS: models,
        },
        directories: [models],
        port: modelServer.port,
        probePath: "/api/version",
        startTimeoutMilliseconds: modelServer.startTimeout,
      };
    },
  });
}
