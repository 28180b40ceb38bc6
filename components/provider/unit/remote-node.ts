/** Inspects, installs and removes a node on a host, entirely over SSH. */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { machine, type } from "node:os";
import { dirname } from "node:path";
import { type NodeConfig, shellQuote } from "@quorumkit/schema";
import { backupFolder, copyDirectories } from "../../plan/backups.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { escapeArgument, unitConfigDirectory } from "../../plan/systemd-unit.ts";
import { fetchReadinessWith, type ReadyResponse } from "../node/ready.ts";
import { requireDedicatedDirectory } from "../node/data-directory.ts";
import type { Bundle } from "./bundle.ts";
import { type NodeUnitInputs, type UnitPaths, listWritablePaths } from "./inputs.ts";
import { runRemoteOrThrow, runRemote, type SshTarget } from "./ssh.ts";

export interface RemoteState {
  active: boolean;
  unitText: string | undefined;
  configText: string | undefined;
  ownerText: string | undefined;
}

/** Reads the unit's status and files over a single connection. */
export async function inspectUnit(target: SshTarget, unitPaths: UnitPaths): Promise<RemoteState> {
  const { unit, unitFile, configFile, ownerFile } = unitPaths;
  const show = (path: string) =>
    `if [ -f ${shellQuote(path)} ]; then base64 -w0 ${shellQuote(path)}; else printf -- -; fi; echo`;
  const files = [unitFile, configFile, ownerFile].map(show);
  const script = [`systemctl is-active ${shellQuote(unit)} || true`, ...files].join("\n");
  const [active, ...texts] = (await runRemoteOrThrow(target, `inspecting ${unit}`, script)).split("\n");
  const decode = (text: string | undefined) =>
    text === undefined || text === "-" ? undefined : Buffer.from(text, "base64").toString();
  const [unitText, configText, ownerText] = texts.map(decode);
  return { active: active === "active", unitText, configText, ownerText };
}

/** Queries the node's readiness from its own host, using the Node.js installed there. */
export function fetchUnitReadiness(
  target: SshTarget,
  unitPaths: UnitPaths,
  config: NodeConfig,
): Promise<ReadyResponse | undefined> {
  return fetchRemoteReadiness(target, unitPaths.nodeBinary, apiAddress(config));
}

/** Like `fetchUnitReadiness`, given the API's URL on that host. */
export async function fetchRemoteReadiness(
  target: SshTarget,
  nodeBinary: string,
  address: string,
): Promise<ReadyResponse | undefined> {
  const module = address.startsWith("https:") ? "https" : "http";
  const program =
    `require("node:${module}").get(process.argv[1],{rejectUnauthorized:false,timeout:2000},(r)=>r.pipe(process.stdout))` +
    `.on("error",()=>process.exit(1)).on("timeout",()=>process.exit(1))`;
  const fetchBody = async (path: string): Promise<unknown> => {
    const command = [nodeBinary, "-e", program, `${address}${path}`].map(shellQuote).join(" ");
    const { code, stdout } = await runRemote(target, command);
    return code === 0 ? (JSON.parse(stdout) as unknown) : undefined;
  };
  try {
    return await fetchReadinessWith(fetchBody);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Installs the account, directories, Node.js and runtime. Skips uploads that are already present. */
export async function installNode(
  inputs: NodeUnitInputs,
  unitPaths: UnitPaths,
  config: NodeConfig,
  bundle: Bundle,
): Promise<void> {
  const user = shellQuote(inputs.serviceUser);
  const backups = [backupFolder(config) ?? [], copyDirectories(config)].flat();
  const { directories, files } = listWritablePaths(config);
  const own = directories.filter((path) => !backups.includes(path));
  // An existing directory keeps its permissions: it may be a mount, or /var/log.
  const shared = [...backups, ...files.map((file) => dirname(file))];
  const ownerFlags = `-o ${user} -g ${user}`;
  await runRemoteOrThrow(
    inputs,
    "preparing the host",
    [
      `id -u ${user} >/dev/null 2>&1 || useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin ${user}`,
      `install -d -m 0755 ${shellQuote(inputs.installDirectory)} ${shellQuote(`${inputs.installDirectory}/bin`)} /etc/quorumkit`,
      `install -d -m 0750 -o root -g ${user} ${shellQuote(dirname(unitPaths.configFile))}`,
      ...own.map(shellQuote).map((path) => `install -d -m 0700 ${ownerFlags} ${path}`),
      ...shared.map(shellQuote).map((path) => `[ -d ${path} ] || install -d -m 0700 ${ownerFlags} ${path}`),
      ...files.map(shellQuote).map((path) => `[ -e ${path} ] || install -m 0600 ${ownerFlags} /dev/null ${path}`),
    ].join("\n"),
  );
  if (inputs.nodeBinary === undefined) await sendFile(inputs, process.execPath, unitPaths.nodeBinary);
  await sendBundle(inputs, bundle, unitPaths.runtimeDirectory);
}

/** Writes a file on the host atomically. */
export async function writeRemoteFile(
  target: SshTarget,
  path: string,
  text: string,
  mode: string,
  owner: string,
): Promise<void> {
  const tempPath = shellQuote(`${path}.new`);
  await runRemoteOrThrow(
    target,
    `writing ${path}`,
    `umask 077; cat > ${tempPath}; chown ${shellQuote(owner)} ${tempPath}; chmod ${mode} ${tempPath}; sync ${tempPath}; mv -f ${tempPath} ${shellQuote(path)}`,
    text,
  );
}

/** Stops and removes a unit, and deletes the directory `data` if given. Removes the runtime with the last unit that uses it. */
export async function removeUnit(
  inputs: NodeUnitInputs,
  unitPaths: UnitPaths,
  data: string | undefined,
): Promise<void> {
  if (data !== undefined) requireDedicatedDirectory(data, [`/home/${inputs.sshUser}`, inputs.installDirectory]);
  const unit = shellQuote(unitPaths.unit);
  await runRemoteOrThrow(
    inputs,
    `removing ${unitPaths.unit}`,
    [
      `systemctl disable --now ${unit} 2>/dev/null || systemctl stop ${unit} 2>/dev/null || true`,
      `if systemctl is-active --quiet ${unit}; then echo "${unitPaths.unit} is still running" >&2; exit 1; fi`,
      `rm -f ${[unitPaths.unitFile, unitPaths.configFile, unitPaths.ownerFile, ...listSiblingFilePaths(inputs, unitPaths)].map(shellQuote).join(" ")}`,
      `rmdir ${shellQuote(dirname(unitPaths.configFile))} 2>/dev/null || true`,
      "systemctl daemon-reload",
      `systemctl reset-failed ${unit} 2>/dev/null || true`,
      data === undefined ? "" : removeUnlessUsed(data),
      `if ! grep -qsF ${shellQuote(escapeArgument(`${inputs.installDirectory}/`))} /etc/systemd/system/quorumkit-*.service; then`,
      `  rm -rf -- ${shellQuote(inputs.installDirectory)}/runtime-* ${shellQuote(`${inputs.installDirectory}/bin/node`)}`,
      `  rmdir ${shellQuote(`${inputs.installDirectory}/bin`)} ${shellQuote(inputs.installDirectory)} 2>/dev/null || true`,
      "fi",
    ].join("\n"),
  );
}

export function listSiblingFilePaths(
  { files = {} }: Pick<NodeUnitInputs, "files">,
  { configFile }: UnitPaths,
): string[] {
  return Object.keys(files).map((name) => `${dirname(configFile)}/${name}`);
}

/** systemd retries forever, so stop waiting for a new config after this many restarts. */
const maxRestarts = 3;

/** Returns true if the unit has failed or is in a restart loop. */
export async function hasFailed(target: SshTarget, unit: string): Promise<boolean> {
  const { stdout } = await runRemote(target, `systemctl show --property=ActiveState,NRestarts ${shellQuote(unit)}`);
  const restarts = /^NRestarts=(\d+)$/m.exec(stdout)?.[1];
  return /^ActiveState=failed$/m.test(stdout) || Number(restarts ?? 0) >= maxRestarts;
}

export async function readJournal(target: SshTarget, unit: string): Promise<string> {
  const { stdout } = await runRemote(target, `journalctl -u ${shellQuote(unit)} -n 25 --no-pager -o cat`);
  return stdout.trim();
}

async function sendFile(target: SshTarget, local: string, remote: string): Promise<void> {
  const expectedChecksum = await checksumFile(local);
  const path = shellQuote(remote);
  const existing = await runRemote(target, `sha256sum 2>/dev/null < ${path} || true`);
  if (existing.stdout.startsWith(expectedChecksum)) return;
  const advice = `The local Node.js binary (${type()} ${machine()}) does not run on the remote host. Fix: install Node.js 24 there, and set target.single_node.systemd.node_binary to its path`;
  const script = [
    `cat > ${path}.new; printf '%s\\n' ${shellQuote(`${expectedChecksum}  ${remote}.new`)} | sha256sum -c --quiet -; chmod 0755 ${path}.new`,
    `${path}.new --version >/dev/null || { rm -f ${path}.new; echo ${shellQuote(advice)} >&2; exit 1; }`,
    `mv -f ${path}.new ${path}`,
  ].join("\n");
  await runRemoteOrThrow(target, `uploading Node.js to ${remote}`, script, createReadStream(local));
}

async function sendBundle(target: SshTarget, bundle: Bundle, remote: string): Promise<void> {
  const path = shellQuote(remote);
  const existing = await runRemote(target, `[ -d ${path} ]`);
  if (existing.code === 0) return;
  const tar = spawn("tar", ["-C", bundle.directory, "-czf", "-", "."], {
    stdio: ["ignore", "pipe", "inherit"],
    // Otherwise tar on macOS adds its own metadata files.
    env: { ...process.env, COPYFILE_DISABLE: "1" },
  });
  const script = `rm -rf ${path}.new; mkdir ${path}.new; tar -C ${path}.new --no-same-owner -xzf -; chmod -R a+rX ${path}.new; mv ${path}.new ${path}`;
  await runRemoteOrThrow(target, `uploading the node runtime to ${remote}`, script, tar.stdout);
}

async function checksumFile(path: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return hash.digest("hex");
}

/** Returns a command that deletes a data directory, unless the config of another node names it or a path below it. */
function removeUnlessUsed(directory: string): string {
  const escaped = directory.replace(/\/+$/, "").replace(/[\\^$.*+?()[{|]/g, "\\$&");
  const pattern = shellQuote(`: ["']?${escaped}([/"']|$)`);
  const isUsed = `grep -qsE -- ${pattern} ${unitConfigDirectory("*")}/node.yaml`;
  return `${isUsed} || rm -rf --one-file-system -- ${shellQuote(directory)}`;
}
