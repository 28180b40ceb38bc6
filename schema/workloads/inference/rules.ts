/** Validation rules for the `inference` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseDuration } from "../../kit/duration.ts";
import { type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";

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
      backends.flatMap(({ name }, index) =>
        violationIf(backends.findIndex((backend) => backend.name === name) !== index, {
          path: `inference.backends.${index}.name`,
          message: `there are two model servers named ${JSON.stringify(name)}`,
          want: "a unique name",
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
