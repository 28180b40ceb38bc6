/** `backends`, `models`, `drain` and `undrain`: manage the cluster's model servers through the running node. */
import { nearest, type NodeConfig, show, systems } from "@quorumkit/schema";
import * as z from "zod";
import { count } from "@quorumkit/schema/internal/kit/count.ts";
import { formatSize } from "../../common/format-size.ts";
import { loadNodeConfig, type NodeRequest, requestNode } from "../../cluster/local-node-client.ts";
import {
  type Cell,
  CommandError,
  exitCode,
  formatTable,
  type Output,
  printResult,
} from "../../common/command-output.ts";
import { backendsResponse, drainResponse, modelsResponse } from "./routes.ts";

const base = "/api/v1/inference";

/** Accepts the backends of other releases, which may lack fields or have further states. */
const listedBackend = backendsResponse.shape.backends.element
  .partial({ warmth: true, weight: true, local: true })
  .extend({ api: z.string().optional(), tier: z.number().optional(), via: z.string(), breaker: z.string() });
const listedModel = modelsResponse.shape.models.element.omit({ details: true });

export type ListedBackend = z.output<typeof listedBackend>;
type ListedModel = z.output<typeof listedModel>;

/** @throws CommandError */
async function listBackends(config: NodeConfig): Promise<ListedBackend[]> {
  const schema = z.object({ backends: z.array(listedBackend) });
  return (await callNode(config, { method: "GET", path: `${base}/backends` }, schema)).backends;
}

/** @throws CommandError */
async function setDraining(config: NodeConfig, id: string, draining: boolean): Promise<void> {
  const path = `${base}/backends/${id.split("/").map(encodeURIComponent).join("/")}/${draining ? "drain" : "undrain"}`;
  await callNode(config, { method: "POST", path }, drainResponse);
}

/** Returns the body as it is, because `--json` also prints the fields that the schema lacks. */
async function callNode<Body>(config: NodeConfig, request: NodeRequest, schema: z.ZodType<Body>): Promise<Body> {
  const { status, body } = await requestNode(config, request);
  if (status !== 200) {
    const detail = typeof body["detail"] === "string" ? body["detail"] : `the node responded with ${status}`;
    throw new CommandError(detail, exitCode.failure, { problem: body });
  }
  const read = schema.safeParse(body);
  if (read.success) return { ...read.data, ...body };
  const [problem] = read.error.issues;
  const where = problem === undefined || problem.path.length === 0 ? "its structure" : problem.path.join(".");
  const message = `the response to ${request.path} is not in the format that this version expects (${where}); check that the node and the CLI have the same version`;
  throw new CommandError(message);
}

/** @throws ConfigError if the files are invalid; CommandError if the node runs a different workload */
async function loadInferenceConfig(files: readonly string[], output: Output): Promise<NodeConfig> {
  const config = await loadNodeConfig(files, output);
  const { workload } = systems[config.system];
  if (workload !== "inference") {
    const message = `${config.node.id} runs the system ${config.system} with the workload ${workload}: only nodes of the system ollamamax have model servers`;
    throw new CommandError(message, exitCode.failure, { system: config.system });
  }
  return config;
}

/** @throws ConfigError, CommandError */
export async function backendsCommand({ config: files }: { config: readonly string[] }, output: Output): Promise<void> {
  const config = await loadInferenceConfig(files, output);
  const backends = await listBackends(config);
  printResult(output, { ok: true, backends }, describeBackends(backends, output));
}

function describeBackends(backends: readonly ListedBackend[], output: Pick<Output, "style">): string {
  if (backends.length === 0) return "the cluster has no model server; set inference.backends on its nodes";
  const tiered = backends.some(({ tier = 1 }) => tier !== 1);
  const columns = [
    { title: "BACKEND" },
    ...(tiered ? [{ title: "TIER", right: true }] : []),
    { title: "STATE" },
    { title: "BREAKER" },
    { title: "LOAD", right: true },
    { title: "LATENCY", right: true },
    { title: "MODELS", right: true },
    { title: "LOADED", right: true },
    { title: "OLLAMA" },
    { title: "REACHED" },
    { title: "REASON" },
  ];
  const healthy = backends.filter((one) => one.healthy).length;
  const total = `${count(backends.length, "model server")}, ${healthy} healthy`;
  const rows = backends.map((one) => backendRow(one, tiered));
  return [formatTable(columns, rows, output), "", total].join("\n");
}

function backendRow(backend: ListedBackend, tiered: boolean): Cell[] {
  const { breaker, latency_ms: latency, models } = backend;
  return [
    backend.id,
    ...(tiered ? [String(backend.tier ?? 1)] : []),
    formatState(backend),
    breaker === "closed" ? breaker : { text: breaker, colour: breaker === "open" ? "red" : "yellow" },
    `${backend.load}/${backend.max_concurrent}`,
    latency === null ? "-" : `${latency < 10 ? latency.toFixed(1) : latency.toFixed(0)} ms`,
    String(models.length),
    String(models.filter(({ loaded }) => loaded !== null).length),
    backend.api === "openai" ? "no (OpenAI API)" : (backend.version ?? "-"),
    backend.via === "node" ? `through ${backend.node_id}` : backend.url,
    backend.reason ?? "",
  ];
}

function formatState({ healthy, draining }: ListedBackend): Cell {
  if (!healthy) return { text: draining ? "down, drained" : "down", colour: "red" };
  return draining ? { text: "drained", colour: "yellow" } : { text: "healthy", colour: "green" };
}

// `models`: lists the cluster's models and the locations of their copies.

/** @throws ConfigError, CommandError */
export async function modelsCommand({ config: files }: { config: readonly string[] }, output: Output): Promise<void> {
  const config = await loadInferenceConfig(files, output);
  const schema = z.object({ models: z.array(listedModel) });
  const { models } = await callNode(config, { method: "GET", path: `${base}/models` }, schema);
  printResult(output, { ok: true, models }, describeModels(models, output));
}

function describeModels(models: readonly ListedModel[], output: Pick<Output, "style">): string {
  if (models.length === 0) {
    return "no model server has a model; to pull one, run `ollama pull NAME` with OLLAMA_HOST set to the node's address";
  }
  const columns = [
    { title: "MODEL" },
    { title: "SIZE", right: true },
    { title: "COPIES", right: true },
    { title: "LOADED", right: true },
    { title: "WHERE" },
  ];
  const missing = models.filter(({ copies, wanted_copies: wanted }) => copies.length < wanted).length;
  const total = `${count(models.length, "model")}${missing === 0 ? "" : `, ${missing} with fewer copies than desired`}`;
  const reasons = models.flatMap(({ name, reason }) => (reason === undefined ? [] : [`${name}: ${reason}`]));
  return [formatTable(columns, models.map(modelRow), output), "", `${total}; * is loaded`, ...reasons].join("\n");
}

function modelRow({ name, size, digest, copies, wanted_copies: wanted }: ListedModel): Cell[] {
  const build = copies.find((copy) => copy.digest === digest)?.build ?? digest;
  const locations = copies.map((copy) => {
    // An OpenAI-compatible server reports no digest and no size.
    const older = (copy.build ?? copy.digest) === build || copy.digest === "" ? "" : " (different version)";
    return `${copy.backend}${copy.loaded ? "*" : ""}${older}`;
  });
  const share = `${copies.length}/${wanted}`;
  const colour = copies.length === 0 ? "red" : "yellow";
  return [
    name,
    digest === "" ? "-" : formatSize(size),
    copies.length < wanted ? { text: share, colour } : share,
    String(copies.filter(({ loaded }) => loaded).length),
    locations.length === 0 ? "-" : locations.join(", "),
  ];
}

// `drain` and `undrain`: remove model servers from the rotation and add them back.

export interface DrainOptions {
  config: readonly string[];
  /** `<node>/<name>` of a model server, or a node ID to select all of that node's model servers. */
  name: string;
  draining: boolean;
}

/** Number of names to list if none is similar to the unknown name. */
const maxSuggestions = 10;

/** @throws ConfigError; CommandError if there is no such model server or the node rejects the request */
export async function drainCommand({ config: files, name, draining }: DrainOptions, output: Output): Promise<void> {
  const config = await loadInferenceConfig(files, output);
  const backends = await listBackends(config);
  if (!draining && mayBeRemovedBackend(name, backends)) {
    await setDraining(config, name, false);
    printResult(
      output,
      { ok: true, backends: [{ id: name, draining }] },
      `${name} is no longer drained, but it is not in the cluster`,
    );
    return;
  }
  const chosen = chooseBackends(name, backends);
  const done: string[] = [];
  for (const backend of chosen) {
    try {
      await setDraining(config, backend.id, draining);
    } catch (error) {
      if (!(error instanceof CommandError) || done.length === 0) throw error;
      const message = `${backend.id}: ${error.message} (already done: ${done.join(", ")})`;
      throw new CommandError(message, error.exitCode, { ...error.document, done });
    }
    done.push(backend.id);
  }
  const changed = chosen.map(({ id, load }) => ({ id, draining, load }));
  printResult(
    output,
    { ok: true, backends: changed },
    chosen.map((backend) => describeDrain(backend, draining)).join("\n"),
  );
}

/** Whether the name may belong to a drained model server that no node announces any more. */
function mayBeRemovedBackend(name: string, backends: readonly ListedBackend[]): boolean {
  return /^[^/]+\/[^/]+$/.test(name) && !backends.some(({ id }) => id === name);
}

/**
 * Returns the model servers that match a name.
 * @throws CommandError with the closest name if none matches
 */
function chooseBackends(name: string, backends: readonly ListedBackend[]): ListedBackend[] {
  const chosen = backends.filter(({ id, node_id: node }) => id === name || node === name);
  if (chosen.length > 0) return chosen;
  const ids = backends.map(({ id }) => id);
  const known = [...new Set([...ids, ...backends.map(({ node_id: node }) => node)])];
  if (known.length === 0) {
    throw new CommandError("the cluster has no model server", exitCode.failure, { known });
  }
  const near = nearest(name, known);
  const more = ids.length > maxSuggestions ? `, and ${ids.length - maxSuggestions} more` : "";
  const hint =
    near === undefined
      ? `the model servers are ${ids.slice(0, maxSuggestions).join(", ")}${more}`
      : `did you mean ${near}?`;
  throw new CommandError(`no model server or node is named ${show(name)}; ${hint}`, exitCode.failure, { known });
}

function describeDrain({ id, load, draining: before }: ListedBackend, draining: boolean): string {
  if (!draining) return before ? `${id} receives requests again` : `${id} was not drained; it receives requests`;
  const rest = load === 0 ? "it has no requests in flight" : `it still has ${count(load, "request")} in flight`;
  return before ? `${id} was already drained; ${rest}` : `${id} receives no new requests; ${rest}`;
}
