/** Runs this member's Weaviate: registers it, bootstraps or joins the cluster, and restarts it if it is isolated. */
import { randomBytes } from "node:crypto";
import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { getWeaviateHost, weaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import { Loop } from "../../../common/loop.ts";
import { readResidentBytes } from "../../../metrics/memory.ts";
import { EngineSupervisor, locateEngine } from "../../../process/engine-supervisor.ts";
import { checkDisk } from "../capacity.ts";
import { latestFormat } from "./classes.ts";
import { WeaviateClient } from "./client.ts";
import { linkDeadEnds } from "./graph-log.ts";
import { markCleanShutdown, recordLaunch } from "./index-repair.ts";
import type { WeaviateDeps } from "./deps.ts";
import { describeLaunch, type Launch } from "./environment.ts";
import { formatKey, type Instance, putInstance, secretKey } from "./records.ts";
import { deleteOldSnapshots, previousMinor, readExecutableVersion, requireSupported } from "./version.ts";

/** A drained member is normally removed from the cluster within this time. Otherwise it takes replicas again. */
const rejoinMilliseconds = 5 * 60_000;

/** Gossip has normally converged by then. The jitter keeps isolated instances from restarting together. */
const isolationMilliseconds = (): number => 20_000 + 10_000 * Math.random();

export class LocalInstance {
  /** The number of times that Weaviate has been started. */
  launches = 0;
  /** The latest format version that this member's Weaviate may write. */
  formatVersion = 0;
  /** Of the executable. Undefined for a wrapper script. */
  version: string | undefined;
  readonly #deps: WeaviateDeps;
  readonly #home: string;
  #running: { name: string; supervisor: EngineSupervisor } | undefined;
  #restartAt = Infinity;
  #lastError: string | undefined;
  #diskUsage = { bytes: 0, at: -Infinity };
  #loop: Loop | undefined;

  constructor(deps: WeaviateDeps) {
    this.#deps = deps;
    this.#home = join(deps.settings().dataDirectory, weaviate.kind);
  }

  /** Empty while this member has no instance. */
  get name(): string {
    return this.#running?.name ?? "";
  }

  /** Why the instance does not serve. Undefined if it does. */
  get obstacle(): string | undefined {
    const { name = "", supervisor } = this.#running ?? {};
    const readiness = this.#deps.pool.readiness(name);
    if (readiness === "ready" && this.#deps.mirror.instances.get(name)?.state !== "joining") return undefined;
    if (readiness !== "down") return "Weaviate is loading its shards, or waits for a majority of its members";
    const reason = this.#lastError ?? supervisor?.state.reason?.message;
    return reason === undefined ? "Weaviate is starting" : `Weaviate is not running: ${reason}`;
  }

  /** @throws if the executable is missing or has an unsupported version */
  async start(): Promise<void> {
    await this.#checkVersion();
    this.#loop ??= new Loop({
      round: async (signal) => {
        const pause = await this.#reconcile(signal);
        this.#lastError = undefined;
        return pause;
      },
      onError: (error) => {
        this.#lastError = (error as Error).message;
      },
    });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
    await this.#running?.supervisor.stop();
  }

  async measureMemory(): Promise<number> {
    const pid = this.#running?.supervisor.state.pid;
    return pid === undefined ? 0 : await readResidentBytes(pid);
  }

  /** The result is up to a minute old. */
  async measureDiskUsage(): Promise<number> {
    if (performance.now() - this.#diskUsage.at < 60_000) return this.#diskUsage.bytes;
    this.#diskUsage.at = performance.now();
    let bytes = 0;
    for (const file of await readdir(this.#home, { recursive: true }).catch(() => [])) {
      bytes += (await stat(join(this.#home, file)).catch(() => undefined))?.size ?? 0;
    }
    return (this.#diskUsage.bytes = bytes);
  }

  async #reconcile(signal: AbortSignal): Promise<number> {
    const { mirror, pool, cluster, nodeId, log, settings } = this.#deps;
    if (this.#running === undefined) {
      if (!cluster.members().includes(nodeId)) return 500;
      await (mirror.secret === undefined ? this.#bootstrap(signal) : this.#join(signal));
      return 0;
    }
    const { name, supervisor } = this.#running;
    const record = mirror.instances.get(name);
    if (record === undefined || record.state === "retired") {
      log.info({ instance: name }, "stopping Weaviate, because it has been removed from its cluster");
      await supervisor.stop();
      this.#running = undefined;
      return rejoinMilliseconds;
    }
    if (record.state === "joining" && pool.readiness(name) !== "down") {
      // Weaviate skips its own join if it gets heartbeats that were meant for its predecessor at this address.
      const { raftPort } = this.#deps.config().vectors.weaviate;
      const { address } = await lookup(record.host, { family: 4 });
      await pool.changePeer({ type: "JoinPeer", name, address: `${address}:${raftPort}` }, raftPort);
      await mirror.updateInstance(name, ({ state }) => (state === "joining" ? { state: "active" } : undefined));
    }
    const diskFull = (await checkDisk(settings().dataDirectory, 0)) !== undefined;
    if (diskFull !== record.diskFull) await mirror.updateInstance(name, () => ({ diskFull }));
    await this.#restartIfIsolated(name, supervisor);
    return record.state === "joining" ? 200 : 1_000;
  }

  /** Every member of a new cluster bootstraps its own Weaviate. The first to record it wins, and the others join that one. */
  async #bootstrap(signal: AbortSignal): Promise<void> {
    const { mirror, store } = this.#deps;
    const instance = await this.#createInstance("active");
    const secret = randomBytes(24).toString("hex");
    const supervisor = this.#supervise(instance.name, secret);
    const client = new WeaviateClient(instance, secret);
    try {
      while (mirror.secret === undefined) {
        this.#lastError = supervisor.state.reason?.message;
        if ((await client.probe()) === "ready") {
          // The mirror shows the outcome, also if the response is lost.
          await store
            .txn({
              compare: [{ key: secretKey, target: "createRevision", operator: "=", value: 0 }],
              then: [
                { operation: "put", key: secretKey, value: secret },
                { operation: "put", key: formatKey, value: String(this.formatVersion) },
                putInstance(instance),
              ],
            })
            .catch(() => undefined);
        }
        await delay(100, undefined, { signal });
      }
    } finally {
      if (mirror.secret === secret) this.#running = { name: instance.name, supervisor };
      else await supervisor.kill();
    }
    if (this.#running === undefined) await rm(join(this.#home, instance.name), { recursive: true });
  }

  async #join(signal: AbortSignal): Promise<void> {
    const { mirror, store, nodeId, log } = this.#deps;
    const own = [...mirror.instances.values()].filter((each) => each.nodeId === nodeId);
    let instance = own.find(({ name, state }) => state !== "retired" && existsSync(join(this.#home, name, "raft")));
    if (instance === undefined) {
      // Under its old name, an empty instance would serve its replicas before they are filled.
      instance = await this.#createInstance("joining");
      const retired = own.map((each) => putInstance({ ...each, state: "retired" }));
      const { revision } = await store.txn({ then: [...retired, putInstance(instance)] });
      await mirror.seen.reach(revision, signal);
    }
    const { name } = instance;
    const { host, port } = this.#address();
    await mirror.updateInstance(name, (old) => (old.host === host && old.port === port ? undefined : { host, port }));
    // A full etcd must not keep Weaviate from starting.
    await mirror.updateInstance(name, () => ({ catchUp: 0, staleCollections: undefined })).catch(() => undefined);
    this.#running = { name, supervisor: this.#supervise(name, mirror.secret ?? "") };
    const unused = (await readdir(this.#home)).filter(
      (entry) => entry !== name && existsSync(join(this.#home, entry, "raft")),
    );
    if (unused.length > 0) {
      log.warn(
        { directory: this.#home, unused },
        "Weaviate no longer uses these directories; delete them once the cluster is healthy",
      );
    }
  }

  async #checkVersion(): Promise<number | undefined> {
    const { config, mirror, log } = this.#deps;
    const executable = locateEngine(weaviate, config().vectors.weaviate.binary, process.env);
    const { version, minor } = (await readExecutableVersion(executable)) ?? {};
    this.version = version;
    requireSupported(minor, mirror.format >= latestFormat);
    if (minor === previousMinor) log.warn({ executable }, `this Weaviate is out of support. ${weaviate.installHint}`);
    this.formatVersion = minor === previousMinor ? latestFormat - 1 : latestFormat;
    return minor;
  }

  #address(): Pick<Instance, "host" | "port"> {
    const config = this.#deps.config();
    return { host: getWeaviateHost(config), port: config.vectors.weaviate.port };
  }

  async #createInstance(state: Instance["state"]): Promise<Instance> {
    const { nodeId } = this.#deps;
    const name = `${nodeId}-${randomBytes(4).toString("hex")}`;
    await mkdir(join(this.#home, name), { recursive: true, mode: 0o700 });
    return { name, nodeId, state, diskFull: false, ...this.#address() };
  }

  #supervise(name: string, secret: string): EngineSupervisor {
    const { mirror, config, settings, log } = this.#deps;
    const directory = join(this.#home, name);
    let launchNumber = 0;
    const command = async (): Promise<ReturnType<typeof describeLaunch> & { host: string }> => {
      const minorVersion = await this.#checkVersion();
      if (minorVersion !== previousMinor) await deleteOldSnapshots(directory);
      this.launches += 1;
      const { address } = await lookup(this.#address().host, { family: 4 });
      const lost = this.#listLostMajority(name);
      // If they returned with their data, they would form a second cluster.
      for (const other of lost) await mirror.updateInstance(other.name, () => ({ state: "retired" }));
      if (lost.length > 0) log.warn("all other Weaviate instances are gone, so this one continues alone");
      const isRegistered = mirror.secret === secret;
      await linkDeadEnds(directory, minorVersion);
      if (isRegistered) launchNumber = await recordLaunch(mirror, { name, directory });
      const launch: Launch = {
        name,
        address,
        secret,
        directory,
        memoryLimit: settings().weaviate.memoryLimit,
        peers: isRegistered
          ? [...mirror.instances.values()].filter((each) => each.name !== name && each.state !== "retired")
          : [],
        mode: !isRegistered ? "bootstrap" : lost.length > 0 ? "recover" : "join",
      };
      return { ...describeLaunch(launch, config()), host: address };
    };
    const engine = { ...weaviate, volumes: [], command };
    const supervisor = new EngineSupervisor({
      engine,
      config,
      log,
      environment: process.env,
      stopMilliseconds: 25_000,
      onCleanExit: () => markCleanShutdown(directory, launchNumber),
    });
    supervisor.start();
    return supervisor;
  }

  /** Returns the other instances if none of them can vote any more, as after `recover force-single`. */
  #listLostMajority(name: string): Instance[] {
    const { mirror, cluster, pool } = this.#deps;
    const members = cluster.members();
    const others = [...mirror.instances.values()].filter((each) => each.name !== name && each.state !== "joining");
    const isGone = (other: Instance): boolean =>
      other.state === "retired" || (!members.includes(other.nodeId) && pool.readiness(other.name) === "down");
    const isVoter = mirror.instances.get(name)?.state === "active" && members.includes(this.#deps.nodeId);
    return isVoter && others.every(isGone) ? others : [];
  }

  /** Gossip forgets an instance after a long partition, and only a restart makes it join again. */
  async #restartIfIsolated(name: string, supervisor: EngineSupervisor): Promise<void> {
    const { pool } = this.#deps;
    if (pool.readiness(name) !== "starting") this.#restartAt = Infinity;
    else this.#restartAt = Math.min(this.#restartAt, performance.now() + isolationMilliseconds());
    if (performance.now() < this.#restartAt) return;
    this.#restartAt = Infinity;
    const view = await pool.clientOf(name)?.rest<{ nodes: { name: string }[] }>("GET", "nodes");
    const known = new Set(view?.nodes.map((node) => node.name));
    const misses = pool.expected.some((other) => !known.has(other.name) && pool.readiness(other.name) !== "down");
    const hasLostMajority = this.#listLostMajority(name).some(({ state }) => state !== "retired");
    if (misses || hasLostMajority)
      supervisor.restart("it cannot reach a majority of its members").catch(() => undefined);
  }
}
