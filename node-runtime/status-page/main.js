/** The status page: polls the node every few seconds and renders its responses. */
import { Client, NoResponseError } from "./client.js";
import { ClusterPanel } from "./cluster-panel.js";
import { showConfig, initSearch } from "./config-panel.js";
import { byId, setText, updateAges } from "./dom.js";
import { showConnection, showHeader } from "./header.js";
import { showLoad } from "./load-panel.js";
import { showNodeInfo, showHealth } from "./node-panel.js";
import { Poller } from "./poller.js";
import { workloadPanels } from "./workloads/index.js";

/**
 * @import { ApiResult } from "./client.js"
 * @import { Config, Health, Nodes, Ready, Status, Version } from "./responses.ts"
 */

const client = new Client();
const poller = new Poller(refresh);
const cluster = new ClusterPanel(client);

const latest = {
  /** @type {Ready | undefined} */
  ready: undefined,
  /** @type {Health | undefined} */
  health: undefined,
  /** @type {Status | undefined} */
  status: undefined,
  /** @type {Nodes | undefined} */
  nodes: undefined,
  /** @type {Version | undefined} */
  version: undefined,
  /** @type {Config | undefined} */
  config: undefined,
  /** Identifies the process and config that `nodes`, `version` and `config` were read from. */
  origin: "",
};

/** The time of the last response, in milliseconds since the epoch. 0 before the first. */
let respondedAt = 0;
let reachable = true;
/** The node's error message if it denies access to everything but the probe. */
let authError = "";
/** The requests that failed in this poll, with their reasons. @type {string[]} */
let errors = [];

/**
 * Polls the node once.
 * @returns {Promise<boolean>} whether the node responded
 */
async function refresh() {
  try {
    const probe = await client.read("/api/v1/ready", [503]);
    // Something else responded instead of the node, such as a proxy that cannot reach it.
    if (!probe.ok) throw new NoResponseError(probe.detail);
    latest.ready = probe.body;
    errors = [];
    if (authError === "") await refreshDetails(probe.body);
    respondedAt = Date.now();
    reachable = true;
    showAll(probe.body);
  } catch (error) {
    if (!(error instanceof NoResponseError)) throw error;
    reachable = false;
  }
  tick();
  return reachable;
}

/** @param {Ready} ready */
async function refreshDetails(ready) {
  // The node serves this route in every phase.
  const health = await client.read("/api/v1/health/detailed");
  latest.health = unwrap("health", health);
  if (latest.health === undefined) return;
  const serving = latest.health.phase === "ready" || latest.health.phase === "draining";
  const context = { client, ready, health: latest.health, unwrap };
  const [load, status] = await Promise.all([
    client.read("/api/v1/load"),
    serving ? client.read("/api/status") : undefined,
    serving ? refreshStaticData(ready) : undefined,
    serving ? cluster.refresh() : undefined,
    ...(serving ? workloadPanels.map((panel) => panel.refresh(context)) : []),
  ]);
  const samples = unwrap("load", load);
  if (samples !== undefined) showLoad(samples);
  if (status !== undefined) latest.status = unwrap("status", status);
}

/**
 * Fetches the data that changes only with the process or its config.
 * @param {Ready} ready
 */
async function refreshStaticData({ started_at: started, config }) {
  const origin = `${started} ${config.checksum} ${config.generation} ${config.last_reload?.at ?? ""}`;
  if (origin === latest.origin) return;
  const [nodes, version, effective] = await Promise.all([
    client.read("/api/v1/nodes"),
    client.read("/api/v1/version"),
    client.read("/api/v1/config"),
  ]);
  latest.nodes = unwrap("nodes", nodes);
  latest.version = unwrap("version", version);
  latest.config = unwrap("config", effective);
  if (latest.config !== undefined) latest.origin = origin;
}

/**
 * Returns the body of a response. On an error, records the reason and returns undefined.
 * @template Body
 * @param {string} label
 * @param {ApiResult<Body>} response
 */
function unwrap(label, response) {
  if (response.ok) return response.body;
  if (response.status === 401 || response.status === 403) authError = response.detail;
  else errors.push(`${label}: ${response.detail}`);
  return undefined;
}

/** @param {Ready} ready */
function showAll(ready) {
  if (authError !== "") clearProtectedData();
  const { health, status, nodes, version, config } = latest;
  showNodeInfo(ready, { status, nodes, version, config });
  showHealth(ready, health);
  for (const panel of workloadPanels) {
    panel.show(health, () => {
      poller.pollNow();
    });
  }
  if (config !== undefined) showConfig(config);
  const banner = byId("trouble");
  banner.hidden = errors.length === 0;
  setText(banner, errors.join("; "));
  showCredentialForm();
}

function clearProtectedData() {
  const nothing = { health: undefined, status: undefined, nodes: undefined, version: undefined, config: undefined };
  Object.assign(latest, nothing, { origin: "" });
  for (const panel of workloadPanels) panel.clear?.();
  for (const id of ["load", "config", "cluster"]) byId(id).hidden = true;
}

function showCredentialForm() {
  const form = byId("credential");
  const wanted = authError !== "";
  const text = client.hasCredential
    ? `The node rejected this credential: ${authError}`
    : "This node requires authentication.";
  if (wanted) setText(byId("credential-text"), text);
  if (form.hidden === !wanted) return;
  form.hidden = !wanted;
  if (wanted) byId("credential-input").focus();
}

/** Updates the values that change between polls: ages, uptime and the time since the last response. */
function tick() {
  updateAges();
  const { ready, health, status } = latest;
  showHeader({ ready, health, status, reachable, respondedAt });
  showConnection({ reachable, respondedAt, due: poller.due });
}

byId("credential").addEventListener("submit", (event) => {
  event.preventDefault();
  const input = byId("credential-input", HTMLInputElement);
  client.setCredential(input.value.trim());
  input.value = "";
  authError = "";
  poller.pollNow();
});
byId("try-now").addEventListener("click", () => {
  poller.pollNow();
});
initSearch();
setInterval(tick, 1_000);
poller.start();
