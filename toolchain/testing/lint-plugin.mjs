/** A lint plugin that enforces the layers of docs/architecture.md. */
import { dirname, join, relative } from "node:path";

/** Folders by their parent, lowest layer first. A file may import from its own layer and from lower ones. */
const layers = {
  "": ["schema", "alerts", "dashboards", "node-runtime", "components", "policy", "cli"],
  "components/": ["plan", "resources", "services", "provider", "targets"],
  "node-runtime/": [
    ...[
      "common",
      "process",
      "config",
      "tls",
      "metrics",
      "store",
      "storage",
      "etcd",
      "http",
      "load",
      "cluster",
      "p2p",
      "workloads",
    ],
    ...["backup", "regions", "fault-tolerance", "recovery", "api", "node", "balancer", "cli"],
  ],
};

const root = join(import.meta.dirname, "..", "..");

const noUpwardImport = {
  /** @param {{ filename: string, report: (problem: { node: object, message: string }) => void }} context */
  create(context) {
    const file = relative(root, context.filename);
    /** @param {{ source?: { value?: unknown } | null }} node */
    const check = ({ source }) => {
      if (typeof source?.value !== "string" || !source.value.startsWith(".")) return;
      const target = join(dirname(file), source.value);
      for (const [parent, names] of Object.entries(layers)) {
        const layerOf = (/** @type {string} */ path) => names.findIndex((name) => path.startsWith(`${parent}${name}/`));
        const [from, to] = [layerOf(file), layerOf(target)];
        if (from !== -1 && to > from) {
          const message = `${names[from]} must not import from ${names[to]}: see toolchain/testing/lint-plugin.mjs`;
          context.report({ node: source, message });
        }
      }
    };
    return {
      ImportDeclaration: check,
      ImportExpression: check,
      ExportNamedDeclaration: check,
      ExportAllDeclaration: check,
    };
  },
};

export default { meta: { name: "layers" }, rules: { "no-upward-import": noUpwardImport } };
