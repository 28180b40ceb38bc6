/** The node panel: identity and health. */
import { age, byId, element, render, showFields } from "./dom.js";
import { formatDateTime, formatDetail, formatName, formatNumber } from "./format.js";

/** @import { Check, Config, Health, Nodes, Ready, Status, Version } from "./responses.ts" */

/** @typedef {Record<string, unknown>} Section */

/**
 * The data that the page reads in addition to the probe.
 * @typedef {{ status: Status | undefined, nodes: Nodes | undefined, version: Version | undefined, config: Config | undefined }}
 * Details
 */

/**
 * @param {Ready} ready
 * @param {Details} details
 */
export function showNodeInfo(ready, { status, nodes, version, config }) {
  const self = nodes?.nodes.find((node) => node.self);
  const placement = [self?.region, self?.zone, self?.rack].filter((part) => typeof part === "string").join(" / ");
  const labels = Object.entries(self?.labels ?? {}).map(([name, value]) => `${name}=${value}`);
  const built = version === undefined ? "" : ` (Node.js ${version.node}, SQLite ${version.sqlite})`;
  const others = status?.members.filter((member) => !member.self).map((member) => member.node_id) ?? [];
  const reload = ready.config.last_reload;
  // The unauthenticated probe omits the reason.
  const reason = config?.last_reload?.error;
  const rejected = reason === undefined ? "rejected" : `rejected: ${reason}`;
  /** @type {[string, string | undefined][]} */
  const fields = [
    ["Node", ready.node_id],
    ["Name", status?.name === ready.node_id ? undefined : status?.name],
    ["Cluster", status?.cluster],
    ["System", ready.system],
    [
      "Role",
      self === undefined || status === undefined ? undefined : `${self.role}, ${status.role} in term ${status.term}`,
    ],
    ["Leader", status?.current_leader === ready.node_id ? undefined : (status?.current_leader ?? undefined)],
    ["Other members", others.length === 0 ? undefined : others.join(", ")],
    ["Version", `${ready.version}${built}`],
    ["Started", formatDateTime(new Date(ready.started_at))],
    ["API", self?.address],
    ["Metrics", metricsAddress(config)],
    ["Peer ID", self?.peer_id ?? undefined],
    ["Location", placement],
    ["Labels", labels.join(", ")],
    ["Store", status === undefined ? undefined : `${status.engine}, revision ${formatNumber(status.commit_index)}`],
    ["Config", `generation ${ready.config.generation}, ${ready.config.checksum.slice(0, 12)}`],
    [
      "Latest reload",
      reload === null ? undefined : `${formatDateTime(new Date(reload.at))}: ${reload.ok ? "applied" : rejected}`,
    ],
  ];
  showFields(byId("facts"), fields);
}

/** @param {Config | undefined} config */
function metricsAddress(config) {
  const { api, monitoring } = /** @type {{ api?: Section, monitoring?: Section }} */ (config?.config ?? {});
  if (monitoring?.["enabled"] !== true) return undefined;
  return `${String(monitoring["metrics_host"] ?? api?.["host"])}:${String(monitoring["metrics_port"])}/metrics`;
}

/**
 * @param {Ready} ready
 * @param {Health | undefined} health undefined if the node denies access
 */
export function showHealth(ready, health) {
  const reasons = [...new Set([...ready.reasons, ...(health?.reasons ?? [])])];
  render(byId("reasons"), reasons, () => reasons.map((reason) => element("li", {}, reason)));
  const checks = health?.checks ?? [];
  render(byId("checks"), checks, () => checks.map(checkRow));
  byId("health").hidden = checks.length === 0;
}

/** @param {Check} check */
function checkRow({ name, status, reason, details = {} }) {
  const values = Object.entries(details).map(([key, value]) => {
    if (typeof value === "string" && /^\d{4}-\d\d-\d\dT/.test(value)) {
      return element("span", { class: "figure" }, `${formatName(key)} `, element("b", {}, age(value)));
    }
    const formatted = formatDetail(key, value);
    return element("span", { class: "figure" }, `${formatted.name} `, element("b", {}, formatted.value));
  });
  return element(
    "li",
    { class: "check", "data-check": name },
    element("span", { class: `mark ${status}` }, status),
    element("span", { class: "check-name" }, formatName(name)),
    element("span", { class: "figures" }, ...values),
    ...(reason === undefined ? [] : [element("span", { class: "reason" }, reason)]),
  );
}
