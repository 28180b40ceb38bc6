/** Puts together what node-runtime/Dockerfile builds from: programs, our bundle, and what is known of them. */
import { execFileSync } from "node:child_process";
import {
  constants,
  copyFileSync,
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { Problem, provideEtcd, provideNode, toolchainDirectory } from "../installer/scripts.ts";
import type { Inventory } from "./sbom/cyclonedx.ts";
import { joinInventories } from "./sbom/document.ts";
import { describeGoProgram, describeNode } from "./sbom/programs.ts";

/** What is known of the parts. */
export interface Parts {
  /** The bundled program, with the packages that are in it. */
  bundle: Inventory;
  /** Version of the Node.js that runs it. */
  node: string;
}

/** Where the package has what only the repository can make. */
const packaged = join(toolchainDirectory, "image");

const etcdPrograms = {
  etcd: "keeps the data of a cluster and agrees on it",
  etcdctl: "asks and changes an etcd that runs",
  etcdutl: "works on the data of an etcd that doesn't run",
} as const;

/** Makes the context in a folder, which is emptied first. */
export async function makeContext(folder: string, parts: string = packaged): Promise<void> {
  if (process.platform !== "linux") {
    throw new Problem("Making the images", `their programs are those of this machine, which is ${process.platform}`, [
      "build them on Linux, or in a container or virtual machine with it",
    ]);
  }
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, "bin"), { recursive: true });
  const { bundle, node: version } = await provideParts(folder, parts);
  const node = await provideNode(version);
  place(node, join(folder, "bin", "node"));
  const common = [bundle, describeNode(node, versionsOf(node))];
  writeInventory(join(folder, "load-balancer.json"), common);

  const etcd = (await findEtcdPrograms()).map((program) => {
    place(program.file, join(folder, "bin", program.name));
    return describeGoProgram(program.name, program.file, program.version, program.description);
  });
  writeInventory(join(folder, "node.json"), [...common, ...etcd]);
}

/** In the package they are ready, in a checkout they are made. */
async function provideParts(folder: string, directory: string): Promise<Parts> {
  const description = join(directory, "parts.json");
  if (!existsSync(description)) {
    // The path is computed so that the package, which has no release/, does not bundle it.
    const module = pathToFileURL(join(toolchainDirectory, "release", "image-parts.ts")).href;
    const { makeParts } = (await import(module)) as { makeParts: (folder: string) => Promise<Parts> };
    return makeParts(folder);
  }
  cpSync(join(directory, "context"), folder, { recursive: true });
  cpSync(join(directory, "..", "..", "runtime"), join(folder, "runtime"), { recursive: true });
  return JSON.parse(readFileSync(description, "utf8")) as Parts;
}

async function findEtcdPrograms(): Promise<{ name: string; file: string; version: string; description: string }[]> {
  const etcd = await provideEtcd();
  const version = /^etcd Version: (\S+)$/m.exec(execFileSync(etcd, ["--version"], { encoding: "utf8" }))?.[1] ?? "";
  return Object.entries(etcdPrograms).map(([name, description]) => {
    const file = join(dirname(etcd), name);
    if (existsSync(file)) return { name, file, version, description };
    throw new Problem("Making the images", `there is no ${name} beside ${etcd}`, [
      "put it there: https://github.com/etcd-io/etcd/releases has the three programs together",
      "unset QUORUMKIT_ETCD: etcd is then looked for, downloaded or built, with its tools",
    ]);
  });
}

/** Links a file where it can, for Node.js alone has 127 MB. */
function place(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch {
    copyFileSync(from, to, constants.COPYFILE_FICLONE);
  }
}

function versionsOf(node: string): Record<string, string> {
  const text = execFileSync(node, ["-p", "JSON.stringify(process.versions)"], { encoding: "utf8" });
  return JSON.parse(text) as Record<string, string>;
}

function writeInventory(file: string, inventories: readonly Inventory[]): void {
  writeFileSync(file, `${JSON.stringify(joinInventories(inventories), null, 2)}\n`);
}
