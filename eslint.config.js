import { dirname, join, relative } from "node:path";
import eslint from "@eslint/js";
import tseslint from "typescript-eslint";

/** The folders of the house, from the ground up: what stands in one may use those before it, and none after it. */
const floors = {
  "": ["schema", "alerts", "dashboards", "node-runtime", "components", "policy", "cli"],
  "components/": ["plan", "resources", "services", "provider", "targets"],
  "node-runtime/": [
    ...["common", "config", "tls", "metrics", "store", "etcd", "http", "load", "cluster", "p2p", "workloads"],
    ...["backup", "regions", "fault-tolerance", "recovery", "api", "node", "balancer", "cli"],
  ],
};

const noWayUp = {
  create(context) {
    const file = relative(import.meta.dirname, context.filename);
    const check = ({ source }) => {
      if (typeof source?.value !== "string" || !source.value.startsWith(".")) return;
      const target = join(dirname(file), source.value);
      for (const [house, names] of Object.entries(floors)) {
        const [from, to] = [file, target].map((path) => names.findIndex((name) => path.startsWith(`${house}${name}/`)));
        if (from !== -1 && to > from) {
          context.report({ node: source, message: `${names[from]} is below ${names[to]}: see eslint.config.js` });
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

export default tseslint.config(
  { ignores: ["**/node_modules/**", "dist/**", "examples/**", "**/generated/**"] },
  eslint.configs.recommended,
  {
    files: ["**/*.ts"],
    extends: [...tseslint.configs.strictTypeChecked],
    languageOptions: { parserOptions: { project: "./tsconfig.json", tsconfigRootDir: import.meta.dirname } },
    rules: {
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true, allowBoolean: true }],
      "@typescript-eslint/no-unused-vars": ["error", { argsIgnorePattern: "^_" }],
      // node:test's `test` and `describe` return promises that the runner itself awaits.
      "@typescript-eslint/no-floating-promises": [
        "error",
        {
          allowForKnownSafeCalls: [
            { from: "package", name: ["test", "describe", "it", "suite"], package: "node:test" },
          ],
        },
      ],
    },
  },
  {
    // The classes of @kubernetes/client-node are used as the shapes of objects, by their own documentation too.
    files: ["test/support/kubernetes/*.ts"],
    rules: { "@typescript-eslint/no-unsafe-class-instance-assignment": "off" },
  },
  {
    files: ["node-runtime/**/*.ts"],
    ignores: ["node-runtime/metrics/metrics.ts"],
    rules: {
      "no-restricted-imports": [
        "error",
        {
          paths: [
            { name: "prom-client", message: "Metrics come from the registry: use node-runtime/metrics/metrics.ts." },
          ],
        },
      ],
    },
  },
  {
    files: ["**/*.ts"],
    // Tests may start a whole node.
    ignores: ["**/*.test.ts", "**/test-*.ts", "**/{testing,fixtures}/**"],
    plugins: { house: { rules: { "no-way-up": noWayUp } } },
    rules: { "house/no-way-up": "error" },
  },
  {
    files: ["**/*.mjs", "eslint.config.js"],
    languageOptions: {
      globals: {
        process: "readonly",
        console: "readonly",
        fetch: "readonly",
        URL: "readonly",
        setTimeout: "readonly",
        clearTimeout: "readonly",
        setInterval: "readonly",
        clearInterval: "readonly",
        Buffer: "readonly",
        AbortSignal: "readonly",
        AbortController: "readonly",
      },
    },
  },
);
