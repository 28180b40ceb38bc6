/** The status page: polls the node every few seconds and renders its responses. */
import { Client, NoAnswerError } from "./client.js";
import { ClusterPanel } from "./cluster-panel.js";
import { showConfig, startSearch } from "./config-panel.js";
import { byId, setText, updateAges } from "./dom.js";
import { showConnection, showHeader } from "./header.js";
import { showLoad } from "./load-panel.js";
import { showFacts, showHealth } from "./node-panel.js";
import { Poller } from "./poller.js";
import { workloadPanels } from "./workloads/index.js";

/**
 * @import { Answer } from "./client.js"
 * @import { Config, Health, Nodes, Ready, Status, Version } from "./answers.d.ts"
 */

const client = new Client();
const poller = new Poller(refresh);
const cluster = new ClusterPanel(client);

const known = {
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
let answeredAt = 0;
let answering = true;
/** The node's error message if it denies access to everything but the probe. */
let refused = "";
/** The requests that failed in this poll, with their reasons. @type {string[]} */
let troubles = [];

/** Polls the node once. @returns {Promise<boolean>} whether the node responded */
async function refresh() {
  try {
    const probe = await client.ready();
    // Something else responded instead of the node, such as a proxy that cannot reach it.
    if (!probe.ok) throw new NoAnswerError(probe.detail);
    known.ready = probe.body;
    troubles = [];
    if (refused === "") await refreshDetails(probe.body);
    answeredAt = Date.now();
    answering = true;
    showAll(probe.body);
  } catch (error) {
    if (!(error instanceof NoAnswerError)) throw error;
    answering = false;
  }
  tick();
  return answering;
}

/** @param {Ready} ready */
async function refreshDetails(ready) {
  // The node serves this route in every phase.
  const health = await client.health();
  known.health = take("health", health);
  if (known.health === undefined) return;
  const serving = known.health.phase === "ready" || known.health.phase === "draining";
  const context = { client, ready, health: known.health, take };
  const [load, status] = await Promise.all([
    client.load(),
    serving ? client.status() : undefined,
    serving ? refreshOrigin(ready) : undefined,
    serving ? cluster.refresh() : undefined,
    ...(serving ? workloadPanels.map((panel) => panel.refresh(context)) : []),
  ]);
  const figures = take("load", load);
  if (figures !== undefined) showLoad(figures);
  if (status !== undefined) known.status = take("status", status);
}

/** Fetches the data that changes only with the process or its config. @param {Ready} ready */
async function refreshOrigin({ started_at: started, config }) {
  const origin = `${started} ${config.checksum} ${config.generation}`;
  if (origin === known.origin) return;
  const [nodes, version, effective] = await Promise.all([client.nodes(), client.version(), client.config()]);
  known.nodes = take("nodes", nodes);
  known.version = take("version", version);
  known.config = take("config", effective);
  if (known.config !== undefined) known.origin = origin;
}

/**
 * Returns the body of a response. On an error, records the reason and returns undefined.
 *
 * @template Body
 * @param {string} what @param {Answer<Body>} answer
 */
function take(what, answer) {
  if (answer.ok) return answer.body;
  if (answer.status === 401 || answer.status === 403) refused = answer.detail;
  else troubles.push(`${what}: ${answer.detail}`);
  return undefined;
}

/** @param {Ready} ready */
function showAll(ready) {
  if (refused !== "") forget();
  const { health, status, nodes, version, config } = known;
  showFacts(ready, { status, nodes, version, config });
  showHealth(ready, health);
  for (const panel of workloadPanels) {
    panel.show(health, () => {
      poller.now();
    });
  }
  if (config !== undefined) showConfig(config);
  const trouble = byId("trouble");
  trouble.hidden = troubles.length === 0;
  setText(trouble, troubles.join("; "));
  showCredentialForm();
}

/** Removes everything that required a credential from the page. */
function forget() {
  const nothing = { health: undefined, status: undefined, nodes: undefined, version: undefined, config: undefined };
  Object.assign(known, nothing, { origin: "" });
  for (const panel of workloadPanels) panel.clear?.();
  for (const id of ["load", "config", "cluster"]) byId(id).hidden = true;
}

function showCredentialForm() {
  const form = byId("credential");
  const wanted = refused !== "";
  const text = client.hasCredential
    ? `The node doesn't accept this credential: ${refused}`
    : "This node asks for a credential.";
  if (wanted) setText(byId("credential-text"), text);
  if (form.hidden === !wanted) return;
  form.hidden = !wanted;
  if (wanted) byId("credential-input").focus();
}

/** Updates the values that change between polls: ages, uptime and the time since the last response. */
function tick() {
  updateAges();
  const { ready, health, status } = known;
  showHeader({ ready, health, status, answering, answeredAt });
  showConnection({ answering, answeredAt, due: poller.due });
}

byId("credential").addEventListener("submit", (event) => {
  event.preventDefault();
  const input = byId("credential-input", HTMLInputElement);
  client.use(input.value.trim());
  input.value = "";
  refused = "";
  poller.now();
});
byId("try-now").addEventListener("click", () => {
  poller.now();
});
startSearch();
setInterval(tick, 1_000);
poller.start();
