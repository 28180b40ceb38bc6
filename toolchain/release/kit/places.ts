/** Where the package is built, and what a build starts from. */
import { cpSync, globSync } from "node:fs";
import { join } from "node:path";

export const root = join(import.meta.dirname, "..", "..", "..");

/** What is published, beside package.json. Folders lie in it as in the repository, so that modules find their files. */
export const kit = join(root, "dist", "kit");

/** Copies files of the repository, but no tests, to where they are in the package. */
export function copyToKit(patterns: readonly string[]): void {
  const files = globSync([...patterns], { cwd: root }).filter((file) => !/\.test\.\w+$/.test(file));
  for (const file of files) cpSync(join(root, file), join(kit, file));
}

/** The packages that programs import: by their folders, and the subpaths of `quorumkit` ("" is the package itself). */
export const libraries = {
  components: "",
  schema: "schema",
  alerts: "alerts",
  dashboards: "dashboards",
  policy: "policy",
} as const;

/** The folders whose index.ts the package exports. `quorumkit/aws` is apart, so that only its users need @pulumi/aws. */
export const entries = [...Object.keys(libraries), "components/aws"];

/** What the kit uses of Kubernetes' client, bundled once for programs, the provider and the command line. */
export const kubernetesClient = {
  name: "@kubernetes/client-node",
  file: "components/provider/kubernetes/client.js",
};
