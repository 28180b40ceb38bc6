/** Validation rules for the limits of API keys. */
import { wirePath } from "../kit/naming.ts";
import { grants } from "../permissions.ts";
import type { SharedConfig } from "../sections.ts";
import { findFilterError, workloadLimits } from "../workloads/limits.ts";
import { checkEach, type Rule, violationIf } from "./rule.ts";

type ApiKey = SharedConfig["security"]["apiKeys"][number];

const exampleKey = { key: "T6b1uJ0aVq8Zc3Xe", name: "Builder", permissions: ["worker"] };

function limitsDocuments({ collections, filter, writeFilter }: ApiKey): boolean {
  return (collections ?? filter ?? writeFilter) !== undefined;
}

/** Returns the key's options that apply only to requests for data. Admin routes check the others regardless. */
function listLimits(key: ApiKey): string[] {
  const isSet = {
    "inference.models": key.inference.models.length > 0,
    "inference.priority": key.inference.priority !== "normal",
    quotas: Object.values(key.quotas).some((limit) => limit !== undefined),
    task_types: key.taskTypes.length > 0,
    key_value_prefixes: key.keyValuePrefixes.length > 0,
    repositories: key.repositories.length > 0,
    collections: key.collections !== undefined,
    filter: key.filter !== undefined,
    write_filter: key.writeFilter !== undefined,
  };
  return Object.entries(isSet).flatMap(([name, set]) => (set ? [name] : []));
}

export const keyLimitRules: readonly Rule<SharedConfig>[] = [
  {
    id: "key-limits-need-authentication",
    severity: "warning",
    description:
      "An API key's quotas, priority and limits to models, task types, key prefixes, repositories, collections or a filter have an effect only if authentication is enabled.",
    reads: ["security.apiKeys", "security.auth.enabled"],
    check: ({ security: { apiKeys, auth } }) => {
      const limits = [...new Set(apiKeys.flatMap(listLimits))];
      return violationIf(!auth.enabled && limits.length > 0, {
        path: "security.auth.enabled",
        message: `the limits of API keys (${limits.join(", ")}) have no effect, because requests for data are not authenticated. Fix: set security.auth.enabled to true`,
        want: "true",
      });
    },
    counterexample: { security: { api_keys: [{ ...exampleKey, task_types: ["build"] }] } },
  },
  {
    id: "key-filter-is-valid",
    severity: "error",
    description:
      "The filter of an API key must be a valid metadata filter with at least one condition, and without null.",
    reads: ["security.apiKeys"],
    check: ({ security: { apiKeys } }) =>
      checkEach("security.apiKeys", apiKeys, (key) =>
        (["filter", "writeFilter"] as const).flatMap((path) => {
          const error = findFilterError(key[path]);
          const want = "a metadata filter, for example { tenant: acme }";
          return error === undefined ? [] : { path, message: `${error.field} ${error.message}`, want };
        }),
      ),
    counterexample: {
      security: { auth: { enabled: true }, api_keys: [{ ...exampleKey, filter: { tenant: { $like: "a" } } }] },
    },
  },
  {
    id: "key-limits-cover-both-stores",
    severity: "warning",
    description:
      "An API key with data:read or data:write that is limited in the key-value store should also be limited in the system's own data, and vice versa.",
    reads: ["system", "security.apiKeys", "security.rbac", "security.auth.enabled"],
    check: ({ system, security: { apiKeys, rbac, auth } }) =>
      checkEach("security.apiKeys", auth.enabled ? apiKeys : [], (key) => {
        const { path, data, get } = workloadLimits[system];
        const hasPrefixes = key.keyValuePrefixes.length > 0;
        const hasOwnLimit = get(key).length > 0;
        const hasBoth =
          !rbac.enabled || ["data:read", "data:write"].some((each) => grants(key.permissions, rbac.roles, each));
        if (!hasBoth || limitsDocuments(key) || hasPrefixes === hasOwnLimit) return false;
        const name = JSON.stringify(key.name);
        return hasPrefixes
          ? {
              path,
              message: `the API key ${name} is limited by key_value_prefixes, but has access to all ${data}`,
              want: `the ${data} that it needs, or an unused name if it needs none`,
            }
          : {
              path: "keyValuePrefixes",
              message: `the API key ${name} is limited by ${wirePath([path])}, but has access to the whole key-value store`,
              want: "the prefixes that it needs, or an unused prefix if it needs none",
            };
      }),
    counterexample: {
      security: {
        auth: { enabled: true },
        api_keys: [{ ...exampleKey, permissions: ["data:read"], task_types: ["build"] }],
      },
    },
  },
];
