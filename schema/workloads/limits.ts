/** Options that are named after a workload, but that the API of every system reads. */
import type { NodeConfig } from "../node-config.ts";

/** Every system serves the key-value API, with the limits in this section. */
export const keyValueSection = "tasks.key_value";

export function getKeyValueLimits({ tasks }: NodeConfig): NodeConfig["tasks"]["keyValue"] {
  return tasks.keyValue;
}

/** What a credential may access. The workloads' routes enforce it. An empty list means no restriction. */
export interface AccessScope {
  /** Model names, with `*` as a wildcard. */
  models: readonly string[];
  /** The highest priority that requests may use. */
  priority: "high" | "normal" | "low";
  taskTypes: readonly string[];
  keyValuePrefixes: readonly string[];
  repositories: readonly string[];
}

export const defaultScope: AccessScope = {
  models: [],
  priority: "normal",
  taskTypes: [],
  keyValuePrefixes: [],
  repositories: [],
};

export function getAccessScope(key: NodeConfig["security"]["apiKeys"][number]): AccessScope {
  const { inference, taskTypes, keyValuePrefixes, repositories } = key;
  return { models: inference.models, priority: inference.priority, taskTypes, keyValuePrefixes, repositories };
}
