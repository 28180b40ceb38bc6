/** Copies of the examples with the packed package installed, each with free ports and its own Pulumi state. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createConsumerProject, type ConsumerProject } from "../support/packed-kit.ts";
import { freePortBlock } from "../support/ports.ts";
import { ensureEtcd, root } from "../support/toolchain.ts";

/** A copy of an example. Disposing of it destroys its stack. */
export interface Example extends AsyncDisposable {
  project: ConsumerProject;
  /** Runs `pulumi up` and returns the outputs, with secrets in plain text. */
  up: () => Promise<Record<string, unknown>>;
}

/**
 * Copies an example and installs the package. Its default ports may be in use, so `more` is added to the coordinator's args,
 * or rewrites the program.
 */
export async function copyExample(
  name: string,
  tarball: string,
  more: string | ((program: string) => string),
): Promise<Example> {
  const rewrite =
    typeof more === "string" ? (text: string) => text.replace(/system: "coordinator",/, `$& ${more},`) : more;
  const project = await createConsumerProject(join(root, "examples", name));
  project.env["QUORUMKIT_ETCD"] = await ensureEtcd();
  for (const file of ["index.ts", "main.ts", "team-queue.ts"].map((program) => join(project.directory, program))) {
    const text = await readFile(file, "utf8").catch(() => "");
    if (text !== "") await writeFile(file, rewrite(text));
  }
  await project.run("npm", "install", "--no-audit", "--no-fund", "--prefer-offline", tarball);
  await project.run("npx", "tsc", "--noEmit", "--project", ".");
  await project.run("pulumi", "stack", "init", "dev");
  return {
    project,
    up: async () => {
      await project.run("pulumi", "up", "--yes", "--skip-preview");
      const outputs = await project.run("pulumi", "stack", "output", "--json", "--show-secrets");
      return JSON.parse(outputs) as Record<string, unknown>;
    },
    [Symbol.asyncDispose]: async () => {
      await project.run("pulumi", "destroy", "--yes", "--skip-preview");
      await project.remove();
    },
  };
}

/** Returns args that assign free local ports to the nodes. */
export async function freeNodePorts({ etcd }: { etcd: boolean }): Promise<string> {
  const first = await freePortBlock(5, 10, 3);
  return [
    `api: { port: ${first} }`,
    `monitoring: { metricsPort: ${first + 1} }`,
    `p2p: { listenAddr: "/ip4/127.0.0.1/tcp/${first + 2}" }`,
    ...(etcd ? [`consensus: { clientPort: ${first + 3}, peerPort: ${first + 4} }`] : []),
  ].join(", ");
}
