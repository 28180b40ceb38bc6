/** The status page: polls the node every few seconds and renders its responses. */
import { client, NoResponseError } from "./client.js";
import { ClusterPanel } from "./cluster-panel.js";
import { showConfig, initSearch } from "./config-panel.js";
import { closeDetails, refreshDetails } from "./details-dialog.js";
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

const poller = new Poller(refresh);
const cluster = new ClusterPanel();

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
/** The node's error message if the credential may not read the node's status. It may still read the workload's data. */
let statusDenial = "";
/** Whether the user has asked for the sign-in form, for an action that needs a credential although reads do not. */
let signingIn = false;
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
    if (authError === "") await refreshData(probe.body);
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
async function refreshData(ready) {
  if (statusDenial === "") {
    // The node serves this route in every phase.
    const health = await client.read("/api/v1/health/detailed");
    if (!health.ok && health.status === 403) {
      statusDenial = health.detail;
      clearProtectedData();
    } else latest.health = unwrap("health", health);
  }
  if (statusDenial !== "") {
    errors.push(`The node's status is hidden: ${statusDenial}`);
    return refreshWorkload(ready);
  }
  if (latest.health === undefined) return;
  const serving = latest.health.phase === "ready" || latest.health.phase === "draining";
  const [load, status] = await Promise.all([
    client.read("/api/v1/load"),
    serving ? client.read("/api/status") : undefined,
    serving ? refreshStaticData(ready) : undefined,
    serving ? cluster.refresh() : undefined,
    serving ? refreshWorkload(ready) : undefined,
  ]);
  const samples = unwrap("load", load);
  if (samples !== undefined) showLoad(samples);
  if (status !== undefined) latest.status = unwrap("status", status);
}

/** @param {Ready} ready */
async function refreshWorkload({ system }) {
  const panel = workloadPanels.find((candidate) => candidate.system === system);
  const [hasData] = await Promise.all([panel?.refresh({ health: latest.health, unwrap }), refreshDetails()]);
  showWorkload(hasData === true ? panel?.name : undefined);
}

/** @param {string | undefined} name */
function showWorkload(name) {
  for (const section of document.querySelectorAll("section[data-workload]")) {
    section.toggleAttribute("hidden", section.getAttribute("data-workload") !== name);
  }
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
  const otherWorkloads = workloadPanels.filter(({ system }) => system !== ready.system).map(({ name }) => name);
  if (config !== undefined) showConfig(config, otherWorkloads);
  const banner = byId("trouble");
  banner.hidden = errors.length === 0;
  setText(banner, errors.join("; "));
  showCredentialForm();
}

function clearProtectedData() {
  const nothing = { health: undefined, status: undefined, nodes: undefined, version: undefined, config: undefined };
  Object.assign(latest, nothing, { origin: "" });
  closeDetails();
  showWorkload(undefined);
  for (const panel of workloadPanels) panel.clear();
  for (const outcome of document.querySelectorAll(".outcome")) outcome.replaceChildren();
  for (const id of ["load", "config", "cluster"]) byId(id).hidden = true;
}

function showCredentialForm() {
  const form = byId("credential");
  const wanted = authError !== "" || signingIn;
  const text = client.hasCredential
    ? `The node rejected this credential: ${authError}`
    : "This node requires authentication.";
  if (wanted) setText(byId("credential-text"), authError === "" ? "Sign in for actions that need a credential." : text);
  byId("session").hidden = authError !== "";
  setText(byId("session"), client.hasCredential ? "Sign out" : "Sign in…");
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
  statusDenial = "";
  signingIn = false;
  poller.pollNow();
});
byId("session").addEventListener("click", () => {
  // A reload drops the credential and all data that it gave access to.
  if (client.hasCredential) return location.reload();
  signingIn = !signingIn;
  showCredentialForm();
});
byId("try-now").addEventListener("click", () => {
  poller.pollNow();
});
initSearch();
setInterval(tick, 1_000);
poller.start();
