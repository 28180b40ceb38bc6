/** The input and output paths of the package build. */
import { cpSync, globSync } from "node:fs";
import { join } from "node:path";

export const root = join(import.meta.dirname, "..", "..", "..");

/** The published files, besides package.json. The layout mirrors the repository, so that relative paths resolve. */
export const kit = join(root, "dist", "kit");

/** Copies files, except tests, from the repository to the same paths in the package. */
export function copyToKit(patterns: readonly string[]): void {
  const files = globSync([...patterns], { cwd: root }).filter((file) => !/\.test\.\w+$/.test(file));
  for (const file of files) cpSync(join(root, file), join(kit, file));
}

/** Maps each library's folder to its subpath of `quorumkit` ("" is the package itself). */
export const libraries = {
  components: "",
  schema: "schema",
  alerts: "alerts",
  dashboards: "dashboards",
  policy: "policy",
} as const;

/** The folders whose index.ts the package exports. `quorumkit/aws` is separate, so that only its users need @pulumi/aws. */
export const entries = [...Object.keys(libraries), "components/aws"];

/** The used part of the Kubernetes client, bundled once for programs, the provider and the CLI. */
export const kubernetesClient = {
  source: "components/provider/kubernetes/client.ts",
  file: "components/provider/kubernetes/client.js",
};
