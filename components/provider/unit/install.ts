/** Installs Node.js, the node runtime and other programs on a host. Every upload is verified by SHA-256 before it is used. */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createReadStream, createWriteStream } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { shellQuote } from "@quorumkit/schema";
import { escapeArgument, getNodeBinary } from "../../plan/systemd-unit.ts";
import type { Context } from "../core/handler.ts";
import type { Bundle } from "./bundle.ts";
import { getScratchDirectory } from "./scratch.ts";
import { runRemote, runRemoteOrThrow, type SshTarget } from "./ssh.ts";

export interface InstallTarget extends SshTarget {
  installDirectory: string;
  nodeBinary?: string | undefined;
  /** Undefined for a single node. */
  programs?: readonly string[] | undefined;
  gpus?: boolean | undefined;
}

/** By the output of `uname -m`. */
export const architectures: Readonly<Record<string, "x64" | "arm64">> = { x86_64: "x64", aarch64: "arm64" };

/** Imported lazily, because most provider runs install nothing. */
export async function loadToolchain() {
  const scripts = await import("@quorumkit/toolchain/installer/scripts.ts");
  return { ...scripts, ...(await scripts.load("host-programs.mjs")) };
}

/** A program's directory names its version, so a preview needs no download, and a new version changes the unit. */
export async function listPrograms({ installDirectory, programs = [], gpus = false }: InstallTarget) {
  if (programs.length === 0) return [];
  const { hostTools, engineTools } = await loadToolchain();
  return programs.map((name) => {
    const tool = hostTools.find((each) => each.name === name);
    if (tool === undefined)
      throw new Error(`quorumkit cannot install ${name}. Install it on the host, and set its path`);
    const usesGpus = gpus && engineTools.some((engine) => engine.name === name);
    const directory = join(installDirectory, "programs", `${name}-${tool.version}${usesGpus ? "-gpu" : ""}`);
    return { tool, usesGpus, directory };
  });
}

export function getRuntimeDirectory(installDirectory: string, checksum: string): string {
  return join(installDirectory, `runtime-${checksum.slice(0, 16)}`);
}

/** Serializes downloads, so that later hosts reuse the first one and progress goes to the right log. */
let downloads: Promise<unknown> = Promise.resolve();

/** Downloads what the host lacks to the local cache, and changes nothing on the host. Returns the uploads to run. */
export async function prepareUploads(
  target: InstallTarget,
  { log }: Pick<Context, "log">,
): Promise<(() => Promise<void>)[]> {
  const programs = await listPrograms(target);
  const script = [
    "uname -m",
    `${shellQuote(getNodeBinary(target))} --version 2>/dev/null || echo`,
    ...programs.map(({ directory }) => `[ -d ${shellQuote(directory)} ] && echo yes || echo no`),
  ];
  const output = await runRemoteOrThrow(target, "listing the installed programs", script.join("\n"));
  const [machine = "", nodeVersion, ...installed] = output.split("\n");
  const result = downloads.then(async () => {
    const toolchain = await loadToolchain();
    toolchain.sendProgressTo({ write: (text) => void log("info", text.trim()), interval: 60_000 });
    const architecture = architectures[machine];
    const uploads: (() => Promise<void>)[] = [];
    const requireArchitecture = (program: string): "x64" | "arm64" => {
      if (architecture === undefined) throw new Error(`${target.host}: there is no ${program} for ${machine}`);
      return architecture;
    };
    try {
      if (target.nodeBinary === undefined && nodeVersion !== `v${toolchain.hostNodeVersion}`) {
        const download = toolchain.ensureNode(toolchain.hostNodeVersion, requireArchitecture("Node.js"));
        const file = await download.catch(async (error: unknown) => {
          // A single node needs no other download, so it can be deployed offline. The upload checks that the program runs.
          if (target.programs !== undefined || process.platform !== "linux" || architecture !== process.arch)
            throw error;
          await log("warning", `${(error as Error).message}\n${target.host} gets the Node.js that runs Pulumi instead`);
          return process.execPath;
        });
        uploads.push(() => sendNode(target, file));
      }
      for (const { tool, usesGpus, directory } of programs.filter((_, index) => installed[index] !== "yes")) {
        const folder = await toolchain.ensureHostTool(tool, requireArchitecture(tool.name), usesGpus);
        uploads.push(prepareDirectory(target, folder, directory, tool.name));
      }
    } catch (error) {
      throw toolchain.withRemedies(error);
    }
    return uploads;
  });
  downloads = result.catch(() => undefined);
  return result;
}

/** Creates the account and the directories, and uploads what is missing. */
export async function install(
  target: InstallTarget & { serviceUser: string },
  { configDirectory, bundle }: { configDirectory: string; bundle?: Bundle | undefined },
  context: Pick<Context, "log">,
): Promise<void> {
  const uploads = await prepareUploads(target, context);
  if (bundle !== undefined) {
    const runtime = getRuntimeDirectory(target.installDirectory, bundle.checksum);
    if ((await runRemote(target, `[ -d ${shellQuote(runtime)} ]`)).code !== 0)
      uploads.push(prepareDirectory(target, bundle.directory, runtime));
  }
  const user = shellQuote(target.serviceUser);
  const directories = ["", "bin", "programs"].map((name) => shellQuote(join(target.installDirectory, name)));
  const script = [
    `id -u ${user} >/dev/null 2>&1 || useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin ${user}`,
    `install -d -m 0755 ${directories.join(" ")} /etc/quorumkit`,
    `install -d -m 0750 -o root -g ${user} ${shellQuote(configDirectory)}`,
  ];
  await runRemoteOrThrow(target, "preparing the host", script.join("\n"));
  for (const upload of uploads) await upload();
}

/** Marks an uploaded directory, because the install directory may contain others. */
const markerFile = ".quorumkit";

/**
 * Returns a script that removes what no unit uses, and everything with the last unit. Recent uploads stay, because the unit of
 * a concurrent update may not be written yet.
 */
export function removeUnusedPrograms({ installDirectory }: InstallTarget): string {
  const root = shellQuote(installDirectory);
  const units = "/etc/systemd/system/quorumkit-*.service";
  return `grep -qsF ${shellQuote(escapeArgument(`${installDirectory}/`))} ${units} && used=yes || used=
for path in ${root}/runtime-* ${root}/programs/*; do
  [ -e "$path/${markerFile}" ] || [ -d "$path/packages/node-runtime" ] || continue
  if [ -n "$used" ]; then
    [ -n "$(find "$path" -maxdepth 0 -cmin +60)" ] && ! grep -qsF "/\${path##*/}" ${units} || continue
  fi
  rm -rf -- "$path"
done
[ -n "$used" ] || { rm -f ${root}/bin/node; rmdir ${root}/bin ${root}/programs ${root} 2>/dev/null || true; }`;
}

const nodeChecksums = new Map<string, Promise<string>>();

async function sendNode(target: InstallTarget, local: string): Promise<void> {
  const remote = getNodeBinary(target);
  const pending = nodeChecksums.get(local) ?? checksumFile(local);
  nodeChecksums.set(local, pending);
  const checksum = await pending;
  const existing = await runRemote(target, `sha256sum 2>/dev/null < ${shellQuote(remote)} || true`);
  if (existing.stdout.startsWith(checksum)) return;
  const advice = `This Node.js does not run on the host. Fix: install Node.js 24 there, and set the target's node_binary to its path`;
  const script = [
    `new=$(mktemp ${shellQuote(`${remote}.XXXXXX`)}); trap 'rm -f "$new"' EXIT`,
    `cat > "$new"; printf '${checksum}  %s\\n' "$new" | sha256sum -c --quiet - >&2; chmod 0755 "$new"`,
    `"$new" --version >/dev/null || { echo ${shellQuote(advice)} >&2; exit 1; }`,
    `sync "$new"; mv -f "$new" ${shellQuote(remote)}`,
  ];
  await runRemoteOrThrow(target, `uploading Node.js to ${remote}`, script.join("\n"), readLargeFile(local));
}

interface Archive {
  file: string;
  checksum: string;
}

const archives = new Map<string, Promise<Archive>>();

/** Starts to compress a directory, so that this overlaps with earlier uploads. Returns the upload. */
function prepareDirectory(target: SshTarget, local: string, remote: string, program?: string): () => Promise<void> {
  const archive = archives.get(local) ?? createArchive(local, join(getScratchDirectory(), `${archives.size}.tgz`));
  archives.set(local, archive);
  // The upload reports the error.
  archive.catch(() => undefined);
  return async () => sendDirectory(target, await archive, remote, program);
}

async function createArchive(directory: string, file: string): Promise<Archive> {
  const tar = spawn("tar", ["-C", directory, "-cf", "-", "."], {
    stdio: ["ignore", "pipe", "inherit"],
    // Otherwise tar on macOS adds its own metadata files.
    env: { ...process.env, COPYFILE_DISABLE: "1" },
  });
  await Promise.all([pipeline(tar.stdout, createGzip({ level: 1 }), createWriteStream(file)), once(tar, "close")]);
  if (tar.exitCode !== 0) throw new Error(`tar cannot read ${directory}`);
  return { file, checksum: await checksumFile(file) };
}

/** The directory appears only when it is complete and on disk. `program` is linked at its top if it is in `sbin` or `bin`. */
async function sendDirectory(target: SshTarget, archive: Archive, remote: string, program?: string): Promise<void> {
  const { file, checksum } = archive;
  const link = (name: string) =>
    `for dir in sbin bin; do [ -e ${name} ] || [ ! -e $dir/${name} ] || ln -s $dir/${name} .; done; [ -x ${name} ]`;
  const script = [
    `new=$(mktemp -d ${shellQuote(`${remote}.XXXXXX`)}); trap 'rm -rf "$new"' EXIT; cd "$new"`,
    `cat > archive; echo '${checksum}  archive' | sha256sum -c --quiet - >&2`,
    `mkdir files; cd files; tar --no-same-owner -xzf ../archive; rm ../archive; touch ${markerFile}; chmod -R u+w,a+rX,go-w .`,
    program === undefined ? "" : link(program),
    // The move fails if another stack has installed the same directory in the meantime.
    `sync -f .; cd ..; mv -T files ${shellQuote(remote)} || [ -d ${shellQuote(remote)} ]`,
  ];
  const action = `uploading ${program ?? "the node runtime"} to ${remote}`;
  await runRemoteOrThrow(target, action, script.join("\n"), readLargeFile(file));
}

/** With the default of 64 KiB, handling the chunks costs as much CPU time as copying them. */
function readLargeFile(path: string): Readable {
  return createReadStream(path, { highWaterMark: 2 ** 20 });
}

async function checksumFile(path: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of readLargeFile(path)) hash.update(chunk as Buffer);
  return hash.digest("hex");
}
