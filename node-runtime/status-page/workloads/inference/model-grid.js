/** The model placement grid: one row per model and one column per node. Pure. */

/**
 * @import { Backend, Model } from "../responses.ts"
 */

/**
 * A model on a node.
 *
 * @typedef {{ node: string, state: "none" | "copy" | "loaded", usable: boolean, current: boolean, memory: number, backends: readonly string[] }}
 * Cell `usable`: a server with the model accepts requests; `current`: a server has the newest version; `memory`: bytes
 * @typedef {{ name: string, size: number, copies: number, wanted: number, cells: readonly Cell[] }} Row
 * @typedef {{ nodes: readonly string[], rows: readonly Row[] }} Grid
 */

const natural = new Intl.Collator("en", { numeric: true });

/**
 * Sorts under-replicated models first, then by name. Nodes are in natural order.
 * @param {readonly Backend[]} backends
 * @param {readonly Model[]} models
 * @returns {Grid}
 */
export function modelGrid(backends, models) {
  const owners = [...backends, ...models.flatMap(({ copies }) => copies)].map(({ node_id: node }) => node);
  const nodes = [...new Set(owners)].sort(natural.compare);
  const byId = new Map(backends.map((backend) => [backend.id, backend]));
  const rows = models.map((model) => ({
    name: model.name,
    size: model.size,
    copies: model.copies.length,
    wanted: model.wanted_copies,
    cells: nodes.map((node) => toCell(node, model, byId)),
  }));
  const lacks = (/** @type {Row} */ { copies, wanted }) => Number(copies < wanted);
  return { nodes, rows: rows.sort((a, b) => lacks(b) - lacks(a) || natural.compare(a.name, b.name)) };
}

/**
 * @param {string} node
 * @param {Model} model
 * @param {ReadonlyMap<string, Backend>} byId
 * @returns {Cell}
 */
function toCell(node, { name, digest, copies }, byId) {
  const nodeCopies = copies.filter((copy) => copy.node_id === node);
  const servers = nodeCopies.flatMap(({ backend }) => byId.get(backend) ?? []);
  const memory = servers.map(({ models }) => models.find((model) => model.name === name)?.loaded?.size_vram ?? 0);
  return {
    node,
    state: nodeCopies.length === 0 ? "none" : nodeCopies.some(({ loaded }) => loaded) ? "loaded" : "copy",
    usable: servers.some(({ healthy, draining }) => healthy && !draining),
    current: nodeCopies.some((copy) => copy.digest === digest || copy.digest === ""),
    memory: memory.reduce((sum, bytes) => sum + bytes, 0),
    backends: nodeCopies.map(({ backend }) => backend),
  };
}

/**
 * Shortens narrow column headings by removing their common prefix, but never a whole name.
 *
 * @param {readonly string[]} names
 */
export function shortNames(names) {
  const [first = ""] = names;
  const parts = first.split("-");
  let shared = 0;
  while (
    names.length > 1 &&
    shared < parts.length - 1 &&
    names.every((name) => {
      const segments = name.split("-");
      return segments[shared] === parts[shared] && segments.length > shared + 1;
    })
  ) {
    shared += 1;
  }
  const prefix = parts
    .slice(0, shared)
    .map((part) => `${part}-`)
    .join("");
  return { prefix, names: names.map((name) => name.slice(prefix.length)) };
}
