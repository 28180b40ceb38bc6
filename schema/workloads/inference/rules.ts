/** Validation rules for the `inference` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseDuration } from "../../kit/duration.ts";
import { type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";

export const rules: readonly Rule<SharedConfig>[] = [
  {
    id: "managed-model-server-is-local",
    severity: "error",
    description: "The model server that the node starts is its backend local, and no other one has that name or port.",
    reads: ["inference.backends", "inference.modelServer"],
    check: ({ inference: { backends, modelServer } }) =>
      !modelServer.managed
        ? []
        : backends.flatMap(({ name, url }, index) =>
            violationIf((name === "local") !== (url === `http://127.0.0.1:${modelServer.port}`), {
              path: `inference.backends.${index}.url`,
              message: "the model server that the node starts is the backend local, and no other one",
              want: `{name: local, url: http://127.0.0.1:${modelServer.port}}`,
            }),
          ),
    counterexample: { inference: { model_server: { managed: true, port: 11500 } } },
  },
  {
    id: "unique-inference-backends",
    severity: "error",
    description: "No two model servers have the same name.",
    reads: ["inference.backends"],
    check: ({ inference: { backends } }) =>
      backends.flatMap(({ name }, index) =>
        violationIf(backends.findIndex((backend) => backend.name === name) !== index, {
          path: `inference.backends.${index}.name`,
          message: `there are two model servers named ${JSON.stringify(name)}`,
          want: "a name of its own",
        }),
      ),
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
    id: "first-token-within-request-timeout",
    severity: "error",
    description: "The time limit for the first part of an answer is no longer than that of the whole.",
    reads: ["inference.firstTokenTimeout", "inference.requestTimeout"],
    check: ({ inference: { firstTokenTimeout, requestTimeout } }) =>
      violationIf(parseDuration(firstTokenTimeout) > parseDuration(requestTimeout), {
        path: "inference.firstTokenTimeout",
        message: "first_token_timeout must be at most request_timeout",
        want: `at most the ${requestTimeout} of inference.request_timeout`,
      }),
    counterexample: { inference: { first_token_timeout: "15m" } },
  },
];

export const clusterRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "model-servers-are-for-inference",
    severity: "error",
    description: "Model servers stand beside nodes of the workload inference alone.",
    reads: ["system", "modelServers.placement"],
    check: ({ system, modelServers: { placement } }) =>
      violationIf(system !== "ollamamax" && placement === "beside", {
        path: "modelServers.placement",
        message: `nodes of system ${system} use no model server`,
        want: "auto, or system: ollamamax",
      }),
    counterexample: { system: "coordinator", model_servers: { placement: "beside" } },
  },
];
