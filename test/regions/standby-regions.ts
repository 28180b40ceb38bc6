/**
 * Three regions in standby mode, each a network namespace with a witness and a cluster: `east` has three members, `west` one
 * on etcd, and `eu` one on SQLite.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { open, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { stringify } from "yaml";
import type { RegionStatus } from "../../node-runtime/regions/schemas.ts";
import { type Host, Network, listHostPids } from "../faults/network.ts";
import { requestJson } from "../support/json-request.ts";
import { createTestCa, writeCertificate } from "../support/certificates.ts";
import { nodeCommand, runtimeDirectory } from "../support/runtime.ts";
import { ensureEtcd, root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

const adminToken = "the-admin-token-that-these-regions-share";
const witnessToken = "the-token-of-the-witnesses-of-these-regions";
export const headers = { authorization: `Bearer ${adminToken}` };

const sizes = { east: 3, west: 1, eu: 1 };
export type RegionName = keyof typeof sizes;
export const regionNames = Object.keys(sizes) as RegionName[];

interface Node {
  id: string;
  region: RegionName;
  host: Host;
  /** Port offset. */
  shift: number;
  folder: string;
}

const getUrl = ({ host, shift }: Node): string => `http://${host.address}:${8080 + shift}`;
const getPorts = ({ shift }: Node) => ({ client_port: 2379 + shift, peer_port: 2380 + shift });

export class StandbyRegions {
  readonly #network: Network;
  readonly #etcd: string;
  readonly #members: Node[];
  readonly #witnesses: Node[];

  private constructor(directory: string, network: Network, etcd: string) {
    this.#network = network;
    this.#etcd = etcd;
    const node = (region: RegionName, id: string, shift: number): Node => {
      return { id, region, shift, host: this.#host(region), folder: join(directory, region, id) };
    };
    this.#members = regionNames.flatMap((region) =>
      Array.from({ length: sizes[region] }, (_, index) => node(region, `orders-${index + 1}`, 10 * index)),
    );
    this.#witnesses = regionNames.map((region) => node(region, `witness-${region}`, 100));
  }

  static async start(directory: string, disasterRecovery: object): Promise<StandbyRegions> {
    const regions = await StandbyRegions.create(directory);
    await regions.writeConfigs(disasterRecovery);
    for (const name of regionNames) await regions.launch(name);
    return regions;
  }

  /** Creates only the network. */
  static async create(directory: string): Promise<StandbyRegions> {
    return new StandbyRegions(directory, await Network.create(regionNames.length), await ensureEtcd());
  }

  /** The address at which the regions reach the test. */
  get testAddress(): string {
    return this.#host("east").address.replace(/\d+$/, "1");
  }

  /** @param storage enables backups to each region's bucket, `backups-<region>` */
  async writeConfigs(disasterRecovery: object, storage?: object): Promise<void> {
    const bucketOf = (name: RegionName) => storage && { bucket: `backups-${name}` };
    const ca = await createTestCa();
    for (const node of [...this.#members, ...this.#witnesses]) {
      const isWitness = this.#witnesses.includes(node);
      const all = isWitness ? this.#witnesses : this.#members.filter(({ region }) => region === node.region);
      const { id, region, shift, folder, host } = node;
      const files = await writeCertificate(ca, folder, id, host.address);
      const peers = all.filter((other) => other !== node);
      const nearestFirst = this.#witnesses.toSorted(
        (a, b) => Number(b.region === region) - Number(a.region === region),
      );
      const multiRegion = {
        mode: "standby",
        region,
        primary: "east",
        disaster_recovery: disasterRecovery,
        regions: regionNames.map((name) => ({
          name,
          url: this.url(name),
          ...bucketOf(name),
          // The S3 server redirects these requests to its own region.
          ...(storage && name === "eu" ? { bucket_region: "eu-west-1" } : {}),
        })),
        witnesses: nearestFirst.map(getUrl),
        witness_token: witnessToken,
      };
      const etcd = { engine: "etcd", ...getPorts(node), election_timeout: "2s", heartbeat_interval: "200ms" };
      const config = {
        system: "coordinator",
        node: { id, address: host.address },
        api: { host: host.address, port: 8080 + shift },
        monitoring: { metrics_port: 9090 + shift },
        cluster: {
          name: isWitness ? "witnesses" : "orders",
          join_token: `the-join-token-of-these-tests-for-${isWitness ? "witnesses" : region}`,
          peers: peers.map((peer) => ({
            id: peer.id,
            host: peer.host.address,
            port: 8080 + peer.shift,
            ...getPorts(peer),
          })),
        },
        consensus: region === "eu" && !isWitness ? {} : etcd,
        storage: { data_dir: join(folder, "data") },
        // Self-healing would move the leadership whenever the host is busy.
        fault_tolerance: { self_healing: { enabled: false } },
        p2p: { tls: { enabled: true, cert_file: files.certificate, key_file: files.key, ca_file: files.authority } },
        security: { admin_token: isWitness ? witnessToken : adminToken, auth: { enabled: true } },
        ...(isWitness ? {} : { multi_region: multiRegion }),
        ...(isWitness || storage === undefined
          ? {}
          : { backup: { enabled: true, storage: { type: "s3", encryption: false, ...storage, ...bucketOf(region) } } }),
      };
      await writeFile(join(folder, "node.yaml"), stringify(config), { mode: 0o600 });
    }
  }

  /** Returns the URL of each member. */
  urls(name: RegionName): string[] {
    return this.#members.filter(({ region }) => region === name).map(getUrl);
  }

  url(name: RegionName): string {
    return this.urls(name)[0] ?? "";
  }

  witnessUrl(name: RegionName): string {
    return this.#witnesses.filter(({ region }) => region === name).map(getUrl)[0] ?? "";
  }

  metricsUrl(name: RegionName): string {
    return `http://${this.#host(name).address}:9090/metrics`;
  }

  async launch(name: RegionName): Promise<void> {
    for (const { folder, host } of [...this.#witnesses, ...this.#members].filter(({ region }) => region === name)) {
      await using log = await open(join(folder, "log.jsonl"), "a");
      const program = [process.execPath, nodeCommand];
      const child = spawn("ip", ["netns", "exec", host.namespace, ...program, "start", "--config", "node.yaml"], {
        cwd: folder,
        env: { PATH: process.env["PATH"], HOME: process.env["HOME"], QUORUMKIT_ETCD: this.#etcd },
        stdio: ["ignore", log.fd, log.fd],
      });
      await once(child, "spawn");
      child.unref();
    }
  }

  /** Signals every process of a region, including its witness. */
  async signal(name: RegionName, signal: NodeJS.Signals): Promise<void> {
    for (const pid of await listHostPids(this.#host(name))) {
      try {
        process.kill(pid, signal);
      } catch {
        // The process has already exited.
      }
    }
  }

  async kill(name: RegionName): Promise<void> {
    await until(`${name} is gone`, 60_000, async () => {
      await this.signal(name, "SIGKILL");
      return (await listHostPids(this.#host(name))).length === 0 || undefined;
    });
  }

  /** Kills a region and deletes everything that its members and its witness have stored. */
  async erase(name: RegionName): Promise<void> {
    await this.kill(name);
    for (const { folder } of [...this.#witnesses, ...this.#members].filter(({ region }) => region === name)) {
      for (const entry of (await readdir(folder)).filter((each) => each.startsWith("data")))
        await rm(join(folder, entry), { recursive: true });
    }
  }

  /** Drops traffic in one direction between two regions. Clients still reach both. */
  dropTraffic(from: RegionName, to: RegionName): Promise<void> {
    return this.#network.dropTraffic(this.#host(from), this.#host(to));
  }

  async partition(name: RegionName): Promise<void> {
    for (const other of regionNames.filter((each) => each !== name)) {
      await this.dropTraffic(name, other);
      await this.dropTraffic(other, name);
    }
  }

  healNetwork(): Promise<void> {
    return this.#network.heal();
  }

  async status(name: RegionName): Promise<RegionStatus> {
    const { status, body } = await requestJson(`${this.url(name)}/api/v1/regions/status`, { headers });
    if (status !== 200) throw new Error(`${name}: ${JSON.stringify(body)}`);
    return body as RegionStatus;
  }

  /** Waits until one of these regions accepts writes and the others replicate it with little lag. */
  waitUntilSettled(among: readonly RegionName[] = regionNames): Promise<RegionName> {
    return until(`one of ${among.join(", ")} is the primary, and the others follow`, 360_000, async () => {
      const all = await Promise.all(among.map((name) => this.status(name)));
      const primary = all.find(({ writable }) => writable);
      const follows = ({ position, lag_seconds: lag, reason }: RegionStatus) =>
        position?.epoch === primary?.position?.epoch && lag !== null && lag < 2 && reason === null;
      if (primary !== undefined && all.every(follows)) return primary.region as RegionName;
      throw new Error(JSON.stringify(all));
    });
  }

  /** Runs `quorumkit regions …` against one region, as an operator would. */
  command(at: RegionName, ...commandArgs: string[]): Promise<{ code: number; out: string; err: string }> {
    const args = [join(root, "cli/quorumkit.mjs"), "regions", ...commandArgs, "--url", this.url(at)];
    const env = { PATH: process.env["PATH"], QUORUMKIT_ADMIN_TOKEN: adminToken, QUORUMKIT_RUNTIME: runtimeDirectory };
    return new Promise((resolve) => {
      execFile(process.execPath, args, { env, maxBuffer: 2 ** 28 }, (error, out, err) => {
        resolve({ code: Number(error?.code ?? 0), out, err });
      });
    });
  }

  remove(): Promise<void> {
    return this.#network.remove();
  }

  #host(name: RegionName): Host {
    const host = this.#network.hosts[regionNames.indexOf(name)];
    if (host === undefined) throw new Error(`no host for ${name}`);
    return host;
  }
}
