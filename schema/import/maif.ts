/**
 * Imports MAIF's config files: its cluster.yaml, its cluster_config, and its Python classes as sections
 * (maif-sdk.ts).
 */
import { valueAt } from "../kit/problems.ts";
import { enumMapping } from "./conversions.ts";
import type { Draft } from "./draft.ts";
import { finishSdk } from "./maif-sdk-finish.ts";
import { sdkEntries } from "./maif-sdk.ts";
import { addressReason, identityReason, importCommonValue } from "./nodes.ts";
import { dropped, handled, option, type Format } from "./types.ts";

export const maif: Format = {
  name: "maif",
  entries: [
    option("cluster.name", "name"),
    option("cluster.replication_factor", "artifacts.replication_factor"),
    option("cluster.consistency_level", "artifacts.consistency_level"),
    dropped("storage.type", "import.storage-type", "artifacts.storage.backend determines how artifacts are stored"),
    option("storage.backend", "artifacts.storage.backend", {
      conversion: enumMapping({ "persistent-volume": "filesystem", s3: "s3" }),
      reason: "a persistent volume is the filesystem backend",
    }),
    option("storage.size", "storage.max_size"),
    option("storage.size", "resources.requests.storage"),
    option("networking.service_type", "load_balancer.service_type"),
    option("networking.port", "api.port"),
    option("cluster_name", "name"),
    option("replication_factor", "artifacts.replication_factor"),
    option("consistency_level", "artifacts.consistency_level"),
    dropped("nodes[].id", "import.node-identity", identityReason),
    dropped("nodes[].host", "import.node-addresses", addressReason),
    ...handled("nodes[].port", "nodes[].role"),
    ...handled("nodes[].resources.cpu", "nodes[].resources.memory", "nodes[].resources.storage"),
    ...sdkEntries,
  ],
  finish: (draft) => {
    finishNodes(draft);
    finishSdk(draft);
  },
};

const roles = ["primary", "secondary", "cache"] as const;

/** Primaries and secondaries hold state, so they are members; caches are gateways. */
function finishNodes(draft: Draft): void {
  const nodes = valueAt(draft.source, ["nodes"]);
  if (!Array.isArray(nodes) || nodes.length === 0) return;
  const members: string[] = [];
  const gateways: string[] = [];
  nodes.forEach((node: unknown, index) => {
    const role = valueAt(node, ["role"]) ?? "primary";
    if (!roles.some((known) => known === role)) {
      const want = `one of ${roles.join(", ")}`;
      draft.problem({ path: `nodes[${index}].role`, message: `role must be ${want}`, got: role, want, rule: "type" });
    }
    (role === "cache" ? gateways : members).push(`nodes[${index}].role`);
  });
  const reason = "primary and secondary nodes become members, and cache nodes become gateways";
  const ruling = "maif.role_names_differ";
  draft.convert("nodes[].role", "members", members.length, { reason, ruling }, members);
  if (gateways.length > 0) draft.convert("nodes[].role", "gateways", gateways.length, { reason, ruling }, gateways);
  const differing = { ruling: "import.node-resources" };
  importCommonValue(draft, nodes, { path: ["port"], to: "api.port", ruling: "import.node-addresses" });
  importCommonValue(draft, nodes, {
    path: ["resources", "cpu"],
    to: "resources.limits.cpu",
    write: String,
    ...differing,
  });
  importCommonValue(draft, nodes, { path: ["resources", "memory"], to: "resources.limits.memory", ...differing });
  importCommonValue(draft, nodes, { path: ["resources", "storage"], to: "resources.requests.storage", ...differing });
}
