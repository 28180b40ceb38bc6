/** Validation rules for the `inference` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseDuration } from "../../kit/duration.ts";
import { checkUnique, type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";

type Backend = SharedConfig["inference"]["backends"][number];

/** The options that belong to the server, so that a second entry could not have its own. */
function listServerOptions(backend: Backend): unknown[] {
  const { api, apiKey, tier, includeModels, excludeModels, streamUsage, outputLimitField } = backend;
  return [api, apiKey, tier, includeModels, excludeModels, streamUsage, outputLimitField];
}

function getServerUrl({ url, api }: Backend): string {
  return url.replace(api === "openai" ? /(?:\/v1)?\/*$/ : /\/*$/, "").toLowerCase();
}

/** Like Ollama, the gateway ignores case and the tag `latest`. */
function isSameModel(left: string, right: string): boolean {
  const normalize = (name: string) => name.toLowerCase().replace(/:latest$/, "");
  return normalize(left) === normalize(right);
}

export const rules: readonly Rule<SharedConfig>[] = [
  {
    id: "managed-model-server-is-local",
    severity: "error",
    description:
      "The managed model server must be the backend named local, and no other backend may use its name or port.",
    reads: ["inference.backends", "inference.modelServer"],
    check: ({ inference: { backends, modelServer } }) =>
      !modelServer.managed
        ? []
        : backends.flatMap(({ name, url }, index) =>
            violationIf((name === "local") !== (url === `http://127.0.0.1:${modelServer.port}`), {
              path: `inference.backends.${index}.url`,
              message: "the managed model server must be the backend named local, and no other backend may use its URL",
              want: `{name: local, url: http://127.0.0.1:${modelServer.port}}`,
            }),
          ),
    counterexample: { inference: { model_server: { managed: true, port: 11500 } } },
  },
  {
    id: "unique-inference-backends",
    severity: "error",
    description: "Model server names must be unique.",
    reads: ["inference.backends"],
    check: ({ inference: { backends } }) =>
      checkUnique("inference.backends", backends, "name", (name) => `there are two model servers named ${name}`),
    counterexample: {
      inference: {
        backends: [
          { name: "local", url: "http://127.0.0.1:11434" },
          { name: "local", url: "http://127.0.0.1:11435" },
        ],
      },
    },
  },
  {
    id: "openai-backend-is-not-managed",
    severity: "error",
    description: "A model server with `api: openai` has no models_directory, and is not the managed Ollama.",
    reads: ["inference.backends", "inference.modelServer"],
    check: ({ inference: { backends, modelServer } }) =>
      backends.flatMap(({ name, api, modelsDirectory }, index) => [
        ...violationIf(api === "openai" && modelsDirectory !== undefined, {
          path: `inference.backends.${index}.modelsDirectory`,
          message: "models are not copied to or from an OpenAI-compatible server",
          want: "unset",
        }),
        ...violationIf(api === "openai" && modelServer.managed && name === "local", {
          path: `inference.backends.${index}.api`,
          message: "the backend named local is the managed Ollama",
          want: "unset",
        }),
      ]),
    counterexample: {
      inference: { backends: [{ name: "vllm", url: "http://gpu-1:8000", api: "openai", models_directory: "/models" }] },
    },
  },
  {
    id: "one-backend-per-url",
    severity: "error",
    description:
      "A model server that sets api, api_key, tier, stream_usage, output_limit_field or a model filter must be listed only once.",
    reads: ["inference.backends"],
    check: ({ inference: { backends } }) =>
      backends.flatMap((backend, index) => {
        const first = backends.find((other) => getServerUrl(other) === getServerUrl(backend)) ?? backend;
        const options = [first, backend].flatMap(listServerOptions);
        return violationIf(first !== backend && options.some((option) => option !== undefined), {
          path: `inference.backends.${index}.url`,
          message: `the model server ${JSON.stringify(first.name)} has the same URL, and a server has only one set of options`,
          want: "one entry for each server",
        });
      }),
    counterexample: {
      inference: {
        backends: [
          { name: "first", url: "http://gpu-1:11434" },
          { name: "second", url: "http://gpu-1:11434/", tier: 2 },
        ],
      },
    },
  },
  {
    id: "aliases-name-models",
    severity: "error",
    description: "Alias names must be unique, and an alias must list models, not aliases.",
    reads: ["inference.aliases"],
    check: ({ inference: { aliases = [] } }) =>
      aliases.flatMap(({ name, models }, index) => [
        ...violationIf(aliases.findIndex((other) => isSameModel(other.name, name)) !== index, {
          path: `inference.aliases.${index}.name`,
          message: `there are two aliases named ${JSON.stringify(name)}`,
          want: "a unique name; case and the tag latest are ignored",
        }),
        ...models.flatMap((model, position) =>
          violationIf(
            aliases.some((other) => isSameModel(other.name, model)),
            {
              path: `inference.aliases.${index}.models.${position}`,
              message: `${JSON.stringify(model)} is an alias, and an alias cannot refer to itself or to another alias`,
              want: "the name of a model, or a different name for the alias",
            },
          ),
        ),
      ]),
    counterexample: { inference: { aliases: [{ name: "chat", models: ["chat:latest"] }] } },
  },
  {
    id: "first-token-within-request-timeout",
    severity: "error",
    description: "inference.first_token_timeout must not exceed request_timeout.",
    reads: ["inference.firstTokenTimeout", "inference.requestTimeout"],
    check: ({ inference: { firstTokenTimeout, requestTimeout } }) =>
      violationIf(parseDuration(firstTokenTimeout) > parseDuration(requestTimeout), {
        path: "inference.firstTokenTimeout",
        message: "first_token_timeout must be at most request_timeout",
        want: `at most ${requestTimeout} (inference.request_timeout)`,
      }),
    counterexample: { inference: { first_token_timeout: "15m" } },
  },
];

export const clusterRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "model-servers-are-for-inference",
    severity: "error",
    description: "Model servers can be deployed only for system ollamamax.",
    reads: ["system", "modelServers.placement"],
    check: ({ system, modelServers: { placement } }) =>
      violationIf(system !== "ollamamax" && placement === "beside", {
        path: "modelServers.placement",
        message: `system ${system} does not use model servers`,
        want: "auto, or system: ollamamax",
      }),
    counterexample: { system: "coordinator", model_servers: { placement: "beside" } },
  },
];
