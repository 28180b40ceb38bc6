/**
 * Provides a Docker daemon for tests, and builds images on it. Uses the host's daemon if it responds, and otherwise starts a
 * temporary one. Measured (Debian 12, docker.io 20.10, cgroup v1, no registry): daemon start 2 s, base image import 2 s. On
 * 2 busy cores, the node image takes 50 s to build and 12 s to load; the load balancer image 90 s and 12 s.
 */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createWriteStream, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { buildImage, type BuiltImage, inspectImage } from "../../toolchain/image/build.ts";
import { createBuildContext } from "../../toolchain/image/context.ts";
import { imageNames, type ImageTarget, imageTargets } from "../../toolchain/image/names.ts";
import { tryRun, run, runAttached } from "./command.ts";
import { provideBaseRoot } from "./debian-root.ts";
import { temporaryFolder } from "./temporary.ts";
import { cacheDirectory, contentKey, ensureDebianPackages, publishDirectory } from "./toolchain.ts";
import { until } from "./until.ts";

/** The image that the Dockerfiles start from. */
export const baseImage = "debian:trixie-slim";

/** The images that node-runtime/Dockerfile builds, under the names that clusters expect. */
export const { node: nodeImage, "load-balancer": loadBalancerImage } = imageNames();

export interface Docker {
  /** As in DOCKER_HOST. */
  host: string;
  /** Runs a docker command that must succeed and returns its stdout. */
  docker: (...args: string[]) => Promise<string>;
  /** Stops the daemon if it was started here, and removes its data. */
  stop: () => Promise<void>;
}

/** Names the daemon that the test files of a run share; see the end of this file. */
const sharedDaemonVariable = "QUORUMKIT_TEST_DOCKER";

/** Finds or starts a daemon. */
export async function provideDocker(): Promise<Docker> {
  const ours = process.env[sharedDaemonVariable];
  if (ours !== undefined) return client(ours, () => removeContainersNetworksAndVolumes(ours));
  const defaultHost = process.env["DOCKER_HOST"] ?? "unix:///var/run/docker.sock";
  if (await isReachable(defaultHost)) return client(defaultHost, () => Promise.resolve());
  await ensureDebianPackages(["docker.io"]);
  return startDaemon();
}

/** Starts a daemon that no other test uses, so it can be restarted to simulate a host reboot. */
export async function startDedicatedDocker(...flags: string[]): Promise<Docker & { restart: () => Promise<void> }> {
  await ensureDebianPackages(["docker.io"]);
  return startDaemon(flags);
}

export async function buildNodeImage(docker: Docker): Promise<void> {
  await buildImages(docker, ["node"]);
}

/** Builds images from node-runtime/Dockerfile and this checkout. */
export async function buildImages(
  docker: Docker,
  targets: readonly ImageTarget[] = imageTargets,
): Promise<BuiltImage[]> {
  using folder = temporaryFolder();
  const context = join(folder.path, "image");
  await Promise.all([createBuildContext(context), provideBaseImage(docker)]);
  const images: BuiltImage[] = [];
  for (const target of targets) images.push(await buildOnce(docker, target, context));
  return images;
}

async function buildOnce({ host, docker }: Docker, target: ImageTarget, context: string): Promise<BuiltImage> {
  const name = imageNames()[target];
  // Debian's nginx version may change from day to day.
  const day = target === "load-balancer" ? new Date().toISOString().slice(0, 10) : "";
  const content = contentKey([context], []);
  const settings = [content, await baseLayers(docker), day];
  await loadOrBuildImages(docker, { names: [name], kind: target, settings }, async () => {
    await buildImage({ target, context, host });
  });
  return inspectImage(name, host);
}

/** Returns the base image's layer digests, which are stable across re-imports. */
export function baseLayers(docker: Docker["docker"]): Promise<string> {
  return docker("image", "inspect", "--format", "{{json .RootFS.Layers}}", baseImage);
}

/** Provides {@link baseImage}. If it cannot be pulled, a debootstrap root is imported instead. */
export async function provideBaseImage({ host }: Docker): Promise<void> {
  if (!(await ensureImage(host, baseImage))) await importBaseImage(host);
}

/** Pulls an image if the daemon lacks it, and returns whether it is available. */
export async function ensureImage(host: string, image: string): Promise<boolean> {
  if ((await tryRun("docker", ["--host", host, "image", "inspect", image])).code === 0) return true;
  return (await tryRun("docker", ["--host", host, "pull", "--quiet", image])).code === 0;
}

async function importBaseImage(host: string): Promise<void> {
  const directory = await provideBaseRoot();
  const script = 'tar -C "$1" -c . | docker --host "$2" import --change \'CMD ["bash"]\' - "$3"';
  await run("sh", ["-euc", script, "sh", directory, host, baseImage]);
}

function client(host: string, stop: () => Promise<void>): Docker {
  return { host, docker: (...args) => run("docker", ["--host", host, ...args]), stop };
}

async function isReachable(host: string): Promise<boolean> {
  try {
    return (await tryRun("docker", ["--host", host, "version"], { timeout: 10_000 })).code === 0;
  } catch {
    return false;
  }
}

/** Address pool for the container networks of a daemon started here. */
const addressPool = "10.213.0.0/16";

/**
 * If the firewall's FORWARD policy is DROP (as Docker leaves it on exit), containers cannot reach each other. Allows that
 * traffic and returns a function that removes the rule.
 */
async function forwardBetweenContainers(): Promise<() => Promise<void>> {
  const rule = ["FORWARD", "--source", addressPool, "--destination", addressPool, "--jump", "ACCEPT"];
  const policy = await tryRun("iptables", ["--list-rules", "FORWARD"]).catch(() => undefined);
  if (policy?.stdout.includes("-P FORWARD DROP") !== true) return () => Promise.resolve();
  return insertFirewallRule(rule);
}

/** @returns a function that deletes the rule */
export async function insertFirewallRule(rule: string[]): Promise<() => Promise<void>> {
  await run("iptables", ["--wait", "--insert", ...rule]);
  return async () => {
    await run("iptables", ["--wait", "--delete", ...rule]);
  };
}

/**
 * A killed run leaves its network bridges behind, which would attract packets for the same addresses. Removes them unless
 * another run's daemon may need them.
 */
async function removeLeftoverBridges(): Promise<void> {
  if ((await tryRun("pgrep", ["--full", `dockerd .*base=${addressPool}`])).code === 0) return;
  const { stdout } = await tryRun("ip", ["-json", "address", "show", "type", "bridge"]);
  const links = JSON.parse(stdout === "" ? "[]" : stdout) as { ifname?: string; addr_info?: { local: string }[] }[];
  const pool = addressPool.replace(/0\.0\/16$/, "");
  for (const { ifname = "", addr_info: addresses = [] } of links) {
    if (addresses.some(({ local }) => local.startsWith(pool))) await run("ip", ["link", "delete", ifname]);
  }
}

async function startDaemon(flags: string[] = []): Promise<Docker & { restart: () => Promise<void> }> {
  await removeLeftoverBridges();
  const folder = temporaryFolder();
  const { path } = folder;
  const host = `unix://${path}/docker.sock`;
  const logFile = join(path, "log");
  mkdirSync(join(path, "data"));
  // Leave the host's network untouched: no docker0 and no firewall rules. Ports are published by the userland proxy.
  // Containers have no outbound access, which tests do not need.
  const args = [
    "--host",
    host,
    "--data-root",
    `${path}/data`,
    "--exec-root",
    `${path}/exec`,
    "--pidfile",
    `${path}/pid`,
  ];
  const networks = ["--bridge", "none", "--iptables=false", "--ip-forward=false", "--ip-masq=false"];
  const addresses = ["--default-address-pool", `base=${addressPool},size=24`];
  // The daemon exits if the test run is killed.
  const command = ["--pdeathsig", "TERM", "dockerd", ...args, ...networks, ...addresses, ...flags];
  const log = createWriteStream(logFile);
  const start = () => {
    const daemon = spawn("setpriv", command, { stdio: ["ignore", "pipe", "pipe"] });
    daemon.stdout.pipe(log, { end: false });
    daemon.stderr.pipe(log, { end: false });
    return { daemon, ended: once(daemon, "close") };
  };
  let running = start();
  const end = async () => {
    running.daemon.kill("SIGTERM");
    await running.ended;
  };
  const stopForwarding = await forwardBetweenContainers();
  const stop = async () => {
    await removeContainersNetworksAndVolumes(host);
    await stopForwarding();
    await end();
    log.end();
    await unmountBelow(path);
    folder[Symbol.dispose]();
  };
  const waitUntilReachable = () =>
    until("dockerd answers", 180_000, async () => {
      const { exitCode } = running.daemon;
      if (exitCode !== null) throw new Error(`dockerd ended with ${exitCode}`);
      return (await isReachable(host)) || undefined;
    });
  try {
    await waitUntilReachable();
  } catch (error) {
    const text = readFileSync(logFile, "utf8").slice(-4000);
    await stop();
    throw new Error(`dockerd did not start; it said:\n${text}`, { cause: error });
  }
  const restart = async () => {
    await end();
    running = start();
    await waitUntilReachable();
  };
  return { ...client(host, stop), restart };
}

/** Leaves a clean daemon for the next test. A daemon that exits would also leave its networks' bridges behind. */
async function removeContainersNetworksAndVolumes(host: string): Promise<void> {
  const { stdout } = await tryRun("docker", ["--host", host, "ps", "--all", "--quiet"]);
  const ids = stdout.split("\n").filter((id) => id !== "");
  if (ids.length > 0) await tryRun("docker", ["--host", host, "rm", "--force", "--volumes", ...ids]);
  await tryRun("docker", ["--host", host, "network", "prune", "--force"]);
  const volumes = (await tryRun("docker", ["--host", host, "volume", "ls", "--quiet"])).stdout.split("\n");
  const names = volumes.filter((name) => name !== "");
  if (names.length > 0) await tryRun("docker", ["--host", host, "volume", "rm", "--force", ...names]);
}

/** A killed daemon leaves its mounts behind, which prevents removing its folder. */
async function unmountBelow(directory: string): Promise<void> {
  const mounts = readFileSync("/proc/self/mounts", "utf8")
    .split("\n")
    .map((line) => line.split(" ")[1] ?? "")
    .filter((path) => path.startsWith(`${directory}/`))
    .reverse();
  for (const path of mounts) await tryRun("umount", ["--lazy", path]);
}

/** Images that are built together. */
interface CachedImages {
  names: readonly string[];
  /** Prefix of the cache folder's name. */
  kind: string;
  /** Everything that affects their content. */
  settings: readonly string[];
}

/**
 * Loads images from the file cache, or builds and caches them, since a test's daemon starts empty. A daemon that already has
 * them loads nothing.
 */
export async function loadOrBuildImages(
  docker: (...args: string[]) => Promise<string>,
  { names, kind, settings }: CachedImages,
  build: () => Promise<void>,
): Promise<void> {
  const key = createHash("sha256")
    .update(JSON.stringify([names, settings]))
    .digest("hex");
  const id = `${kind}-${key.slice(0, 16)}`;
  // Tests also give these names to other images. Only those loaded or built here have the marker tag.
  const marks = names.map((name, index) => ({ name, mark: `quorumkit-test/had:${id}-${index}` }));
  const existing = await docker("image", "ls", "--format", "{{.Repository}}:{{.Tag}}", "quorumkit-test/had");
  if (marks.every(({ mark }) => existing.split("\n").includes(mark))) {
    for (const { name, mark } of marks) await docker("tag", mark, name);
    return;
  }
  const directory = join(cacheDirectory("images"), id);
  if (existsSync(directory)) {
    await docker("load", "--quiet", "--input", join(directory, "images.tar"));
  } else {
    await build();
    await publishDirectory(directory, async (temporary) => {
      await docker("save", "--output", join(temporary, "images.tar"), ...names);
    });
    pruneImageCache(kind, 2);
  }
  for (const { name, mark } of marks) await docker("tag", name, mark);
}

/** Keeps the newest entries, since another test may still be reading the previous one. */
export function pruneImageCache(kind: string, kept: number): void {
  const folder = cacheDirectory("images");
  const directories = readdirSync(folder)
    .filter((name) => name.startsWith(`${kind}-`) && !name.endsWith(".lock"))
    .map((name) => join(folder, name))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);
  for (const directory of directories.slice(kept)) rmSync(directory, { recursive: true, force: true });
}

// `docker.ts COMMAND…` runs a command, such as the test runner, with one shared daemon.
if (import.meta.main) {
  const [command = "", ...args] = process.argv.slice(2);
  const { host, stop } = await provideDocker();
  try {
    process.exitCode = await runAttached(command, args, { [sharedDaemonVariable]: host });
  } finally {
    await stop();
  }
}
