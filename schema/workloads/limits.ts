/** Options that are named after a workload, but that the API of every system reads. */
import type { NodeConfig } from "../node-config.ts";
import { compileKeyFilter, type Filter, FilterError } from "./vectors/filter.ts";

type ApiKey = NodeConfig["security"]["apiKeys"][number];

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
  collections: readonly string[];
  /** Applies to every document. */
  filter: Filter | null;
  /** Narrows `filter` for writes. */
  writeFilter: Filter | null;
}

export const defaultScope: AccessScope = {
  models: [],
  priority: "normal",
  taskTypes: [],
  keyValuePrefixes: [],
  repositories: [],
  collections: [],
  filter: null,
  writeFilter: null,
};

export function getAccessScope(key: ApiKey): AccessScope {
  const { inference, taskTypes, keyValuePrefixes, repositories, collections = [] } = key;
  return {
    models: inference.models,
    priority: inference.priority,
    taskTypes,
    keyValuePrefixes,
    repositories,
    collections,
    filter: key.filter === undefined ? null : compileKeyFilter(key.filter),
    writeFilter: key.writeFilter === undefined ? null : compileKeyFilter(key.writeFilter),
  };
}

/** Whether the credential has only the access that its scope names. The other limits leave open what they do not name. */
export function isConfined({ collections, filter, writeFilter }: AccessScope): boolean {
  return collections.length > 0 || (filter ?? writeFilter) !== null;
}

export function findFilterError(filter: ApiKey["filter"]): FilterError | undefined {
  try {
    if (filter !== undefined) compileKeyFilter(filter);
    return undefined;
  } catch (error) {
    if (error instanceof FilterError) return error;
    throw error;
  }
}

/** For each system, the option of an API key that limits the workload's data, and what that data is. */
export const workloadLimits: Readonly<
  Record<NodeConfig["system"], { path: string; data: string; get: (key: ApiKey) => readonly string[] }>
> = {
  coordinator: { path: "taskTypes", data: "tasks", get: (key) => key.taskTypes },
  ollamamax: { path: "inference.models", data: "models", get: (key) => key.inference.models },
  grape: { path: "collections", data: "collections", get: (key) => key.collections ?? [] },
  maif: { path: "repositories", data: "repositories", get: (key) => key.repositories },
};
