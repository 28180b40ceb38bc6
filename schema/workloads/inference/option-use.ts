/** Where the options of the `inference` workload have an effect. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { hasServices, runsInContainers } from "../../rules/ignored-options/conditions.ts";
import { type OptionUse, within } from "../../rules/ignored-options/mode.ts";
import { isDeployed } from "../engine.ts";
import { ollama } from "./engine.ts";

function deploysOllama(spec: ClusterSpec): boolean {
  return isDeployed(ollama, spec);
}

const affinityOptions = within("inference.affinity", "prefixLifetime", "slack");

export const optionUse: OptionUse = {
  exclusive: [
    "modelServers",
    ...within("security.apiKeys.[]", "inference", "quotas.tokensPerDay"),
    "faultTolerance.healthCheckInterval",
  ],
  modes: [
    {
      options: ["modelServers"],
      except: ["modelServers.placement"],
      when: (spec) => !deploysOllama(spec),
      because: "the target deploys no model servers",
      fix: "set model_servers.placement to beside",
    },
    {
      options: within("modelServers", "image", "requests", "limits"),
      when: (spec) => !runsInContainers(spec),
      because: "the model servers do not run in containers",
      fix: "choose the executable with inference.model_server.binary",
    },
    {
      options: ["modelServers.gpus"],
      when: (spec) => !hasServices(spec),
      because: "a local model server can use all GPUs",
      fix: "set CUDA_VISIBLE_DEVICES in inference.model_server.environment",
    },
    {
      options: ["inference.modelServer"],
      when: (spec) => !deploysOllama(spec) && !spec.inference.modelServer.managed,
      because: "quorumkit runs no model server",
      fix: "set model_servers.placement to beside, or list your servers in inference.backends",
    },
    {
      options: within("inference.modelServer", "binary", "port"),
      when: runsInContainers,
      because: "the model servers run in containers",
      fix: "set model_servers.image",
    },
    {
      options: affinityOptions,
      when: ({ inference }) => !inference.affinity.prefix,
      because: "prefix affinity is disabled",
      fix: "set inference.affinity.prefix to true",
    },
    {
      options: affinityOptions,
      when: ({ inference }) => inference.scheduling === "round_robin",
      because: "round_robin has no affinity",
      fix: "set inference.scheduling to model_affinity or least_loaded",
    },
    {
      options: ["inference.hedging"],
      when: ({ inference }) => !inference.hedging.enabled,
      because: "hedging is disabled",
      fix: "set inference.hedging.enabled to true",
    },
    {
      options: ["inference.pulls"],
      when: ({ inference }) => !inference.pulls.enabled,
      because: "pulls are disabled",
      fix: "set inference.pulls.enabled to true",
    },
  ],
};
