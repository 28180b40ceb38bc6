/** Grape members that restart like pods: the old address drops packets, and the name resolves to a new one after a delay. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { stringify } from "yaml";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { joinToken } from "../faults/configs.ts";
import { type Host, Network, runOnHost } from "../faults/network.ts";
import { createTestCa, writeCertificate } from "../support/certificates.ts";
import { launch, type NodeSetup, nodeCommand } from "../support/running-cluster.ts";
import { dimension } from "./grape-cluster.ts";

const apiKey = "the-admin-token-of-the-pod-cluster";
const dnsDelayMilliseconds = 5_000;

export class Pod {
  readonly id: string;
  readonly host: Host;
  readonly #directory: string;
  readonly #all: readonly Pod[];
  #node: ReturnType<typeof launch> | undefined;

  private constructor(directory: string, host: Host, all: readonly Pod[]) {
    this.id = `node-${all.length + 1}`;
    this.host = host;
    this.#directory = join(directory, this.id);
    this.#all = all;
  }

  static async startCluster(t: TestContext, vectors: object = {}): Promise<Pod[]> {
    const directory = await mkdtemp(join(tmpdir(), "quorumkit-pods-"));
    const network = await Network.create(3);
    t.after(async () => {
      await network.remove();
      await rm(directory, { recursive: true, maxRetries: 5 });
    });
    const pods: Pod[] = [];
    for (const host of network.hosts) pods.push(new Pod(directory, host, pods));
    const ca = await createTestCa();
    for (const pod of pods) await pod.#configure(ca, vectors);
    await Promise.all(pods.map((pod) => pod.#start()));
    return pods;
  }

  get client(): VectorClient {
    return new VectorClient(`http://${this.host.address}:8080`, apiKey);
  }

  async restart(): Promise<void> {
    const { host } = this;
    this.#node?.process.kill("SIGTERM");
    await this.#node?.ended;
    await runOnHost(
      host,
      "iptables",
      "--wait",
      "--append",
      "INPUT",
      "--in-interface",
      "eth0",
      "--destination",
      host.address,
      "--jump",
      "DROP",
    );
    host.address = host.address.replace(/\d+$/, (last) => String(Number(last) + 10));
    await runOnHost(host, "ip", "address", "add", `${host.address}/24`, "dev", "eth0");
    await runOnHost(
      host,
      "ip",
      "route",
      "replace",
      host.address.replace(/\d+$/, "0/24"),
      "dev",
      "eth0",
      "src",
      host.address,
    );
    const others = this.#all.filter((pod) => pod !== this);
    await Promise.all([
      this.#start(),
      ...others.map((pod) => delay(dnsDelayMilliseconds).then(() => pod.#writeHosts())),
    ]);
  }

  async #configure(ca: Awaited<ReturnType<typeof createTestCa>>, vectors: object): Promise<void> {
    const { id } = this;
    const files = await writeCertificate(ca, this.#directory, id, this.host.address);
    const peers = this.#all.flatMap((pod) => (pod === this ? [] : { id: pod.id, host: pod.id, port: 8080 }));
    const tls = { enabled: true, cert_file: files.certificate, key_file: files.key, ca_file: files.authority };
    const config = {
      system: "grape",
      node: { id, address: id },
      api: { host: "0.0.0.0", port: 8080 },
      cluster: { name: "test", join_token_file: join(this.#directory, "join-token"), peers },
      storage: { data_dir: join(this.#directory, "data") },
      p2p: { tls, discovery: { mdns: { enabled: false } } },
      security: { admin_token: apiKey },
      vectors: { dimension, ...vectors },
    };
    await writeFile(config.cluster.join_token_file, joinToken, { mode: 0o600 });
    await writeFile(join(this.#directory, "node.yaml"), stringify(config));
    // `ip netns exec` also creates a mount namespace.
    const command = `ip netns exec ${this.host.namespace} sh -c 'mount --bind hosts /etc/hosts && exec "$@"' sh ${nodeCommand}`;
    await writeFile(join(this.#directory, "run"), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 });
  }

  #writeHosts(): Promise<void> {
    const lines = this.#all.map(({ id, host }) => `${host.address} ${id}\n`);
    return writeFile(join(this.#directory, "hosts"), `127.0.0.1 localhost\n${lines.join("")}`);
  }

  async #start(): Promise<void> {
    const directory = this.#directory;
    await this.#writeHosts();
    this.#node = launch({
      directory,
      file: join(directory, "node.yaml"),
      command: join(directory, "run"),
    } as NodeSetup);
    await this.#node.logged("ready");
  }
}
