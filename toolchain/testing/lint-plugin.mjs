/** Lint rules for style, and for the import boundaries of docs/architecture.md, from which tests are exempt. */
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, relative } from "node:path";

/** The folders of a workspace, lowest layer first. A file may import from its own layer and from lower ones. */
const layers = {
  components: ["plan", "resources", "services", "provider", "targets"],
  "node-runtime": [
    "common",
    "process",
    "config",
    "tls",
    "metrics",
    "store",
    "object-store",
    "etcd",
    "http",
    "load",
    "cluster",
    "p2p",
    "tracing",
    "workloads",
    "backup",
    "regions",
    "fault-tolerance",
    "api",
    "node",
    "balancer",
    "cli",
  ],
  toolchain: ["installer", "image", "release", "testing", "bin"],
};

const root = join(import.meta.dirname, "..", "..");

/**
 * @param {string} folder
 * @returns {Record<string, any>}
 */
const readManifest = (folder) => JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));

/** @type {string[]} */
const workspaces = readManifest(".").workspaces;
const manifests = new Map([".", ...workspaces].map((folder) => [folder, readManifest(folder)]));

/**
 * @param {string} path relative to the root
 * @returns {string} its workspace, or "." for the root package
 */
const findWorkspace = (path) => workspaces.find((folder) => path.startsWith(`${folder}/`)) ?? ".";

/**
 * Creates a rule that checks each import and re-export.
 *
 * @param {(found: { file: string, specifier: string, target?: string }) => string | undefined} check returns the
 *   violation, if any. `file` and `target` are relative to the root; only a relative import has a `target`.
 */
function importRule(check) {
  return {
    /** @param {{ filename: string, report: (problem: { node: object, message: string }) => void }} context */
    create(context) {
      const file = relative(root, context.filename);
      /** @param {{ source?: { value?: unknown } | null }} node */
      const visit = ({ source }) => {
        const specifier = source?.value;
        if (typeof specifier !== "string") return;
        const target = specifier.startsWith(".") ? join(dirname(file), specifier) : undefined;
        const message = check({ file, specifier, target });
        if (message !== undefined) context.report({ node: source, message });
      };
      return {
        ImportDeclaration: visit,
        ImportExpression: visit,
        ExportNamedDeclaration: visit,
        ExportAllDeclaration: visit,
      };
    },
  };
}

const withoutCast = (node) => (node?.type === "TSAsExpression" ? withoutCast(node.expression) : node);

const isListLiteral = (node) => withoutCast(node)?.type === "ArrayExpression";

/** Whether a node is a list literal of a fixed length. */
const listsValues = (node) =>
  isListLiteral(node) && withoutCast(node).elements.every((item) => item?.type !== "SpreadElement");

/** Whether a value reads a variable that is assigned before it, so that separate assignments would differ. */
function isSwap({ left, right }, sourceCode) {
  const toWords = (node) =>
    ` ${sourceCode
      .getTokens(node)
      .map(({ value }) => value)
      .join(" ")} `;
  const targets = left.elements.filter(Boolean).map(toWords);
  return withoutCast(right).elements.some((value, at) =>
    targets.slice(0, at).some((target) => toWords(value).includes(target)),
  );
}

const rules = {
  "no-literal-spread": {
    create: (context) => ({
      "ObjectExpression > SpreadElement > ObjectExpression": (node) =>
        context.report({ node, message: "Write these properties in the enclosing object." }),
      SpreadElement(node) {
        if (node.parent.type !== "ObjectExpression" && isListLiteral(node.argument))
          context.report({ node, message: "Write these items in the enclosing list, or name the group." });
      },
    }),
  },

  "no-packed-variables": {
    create: (context) => ({
      'VariableDeclarator[id.type="ArrayPattern"]'(node) {
        if (listsValues(node.init)) context.report({ node, message: "Give each variable its own declaration." });
      },
      'ExpressionStatement > AssignmentExpression[left.type="ArrayPattern"]'(node) {
        if (listsValues(node.right) && !isSwap(node, context.sourceCode))
          context.report({ node, message: "Give each variable its own assignment." });
      },
    }),
  },

  "no-inline-error-message": {
    create: (context) => ({
      'ConditionalExpression[test.operator="instanceof"]'(node) {
        if (/^(\w+) instanceof Error\s+\? \1\.message\s+: String\(\1\)$/.test(context.sourceCode.getText(node)))
          context.report({ node, message: "Use getErrorMessage from schema/kit/error-message.ts." });
      },
    }),
  },

  "no-named-zod-import": {
    create: (context) => ({
      'ImportDeclaration[importKind="value"] > ImportSpecifier[imported.name="z"]': (node) =>
        context.report({ node, message: "Use `import * as z`. The named export puts all locales into the bundle." }),
    }),
  },

  "no-inline-jsdoc-tag": {
    create: (context) => ({
      Program() {
        for (const node of context.sourceCode.getAllComments()) {
          if (node.type === "Block" && /[^\s*] +@(param|returns|throws)\b/.test(node.value))
            context.report({ node, message: "Start each JSDoc tag on its own line." });
        }
      },
    }),
  },

  "no-upward-import": importRule(({ file, target }) => {
    const workspace = findWorkspace(file);
    const names = layers[workspace] ?? [];
    const [from, to] = [file, target].map((path) =>
      names.findIndex((name) => path?.startsWith(`${workspace}/${name}/`)),
    );
    if (from === -1 || to <= from) return undefined;
    return `${names[from]} must not import from ${names[to]}: see the layers in toolchain/testing/lint-plugin.mjs`;
  }),

  "no-test-import": importRule(({ specifier, target = specifier }) =>
    /^test\/|\/testing\//.test(target) ? "Only tests may import test helpers." : undefined,
  ),

  "no-relative-packages": importRule(({ file, target }) => {
    if (target === undefined || findWorkspace(target) === findWorkspace(file)) return undefined;
    return `Import ${manifests.get(findWorkspace(target)).name} by its package name.`;
  }),

  "no-undeclared-dependency": importRule(({ file, specifier, target }) => {
    if (target !== undefined || isBuiltin(specifier)) return undefined;
    const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
    const { dependencies, optionalDependencies, peerDependencies, devDependencies } = manifests.get(
      findWorkspace(file),
    );
    // The release build does not ship, so it may use development dependencies.
    const declared = {
      ...dependencies,
      ...optionalDependencies,
      ...peerDependencies,
      ...(file.startsWith("toolchain/release/") && devDependencies),
    };
    return name in declared ? undefined : `Add ${name} to the dependencies in ${findWorkspace(file)}/package.json.`;
  }),
};

export default { meta: { name: "quorumkit" }, rules };
