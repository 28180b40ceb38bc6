/** A cluster that `pulumi up` deploys to test hosts. */
import assert from "node:assert/strict";
import { mkdtemp, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { layer } from "@quorumkit/schema";
import { connect, type Member } from "../procedures/cluster.ts";
import { createOperatorProject } from "../procedures/project.ts";
import { apiKeyEntry, clusterNames, Stack, type StackName } from "../procedures/stack.ts";
import { findCommands } from "../support/markdown.ts";
import type { ConsumerProject } from "../support/packed-kit.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import type { HostNetwork, SystemdHost } from "../systemd/host.ts";

export const bucket = "acme-backups";
const dataDirectory = "/srv/data";

export interface ListedHost {
  name: string;
  host: SystemdHost;
  roles?: string[];
}

/** The project has the Node.js that hosts get, so nothing is downloaded. */
export async function createHostsProject(cleanup: AsyncDisposableStack): Promise<ConsumerProject> {
  const project = await createOperatorProject(cleanup);
  await symlink(join(root, "node_modules", "node"), join(project.directory, "node_modules", "node"));
  return project;
}

export class HostStack extends Stack {
  readonly network: HostNetwork;
  list: readonly ListedHost[] = [];
  readonly #cluster: string;
  /** Hosts that have left the cluster, with whatever they have kept. */
  readonly #spare: ListedHost[] = [];
  #named = 0;

  private constructor(project: ConsumerProject, name: StackName, options: Changes, network: HostNetwork) {
    super(project, name, options, 0);
    this.network = network;
    this.#cluster = clusterNames[name];
  }

  /** Creates the stack, its stack file and its hosts, and deploys nothing. */
  static async create(
    project: ConsumerProject,
    network: HostNetwork,
    options: Changes,
    name: StackName = "prod",
  ): Promise<HostStack> {
    const stack = new HostStack(project, name, options, network);
    await stack.shell(`pulumi stack init ${name}`);
    const hosts = {
      identity_file: network.identityFile,
      known_hosts_file: network.knownHostsFile,
      firewall: { enabled: true, allow: [`${network.ownAddress}/32`] },
      start_timeout: "3m",
      // Models are kept by default, and they are in the data directory.
      keep_data: name === "prod" || "inference" in options,
    };
    const own = {
      name: clusterNames[name],
      members: name === "prod" ? 3 : 1,
      target: { kind: "hosts", hosts },
      storage: { data_dir: dataDirectory },
      security: { api_keys: [apiKeyEntry] },
      ...(name === "prod" && { consensus: { quota: "64Mi" } }),
    };
    await stack.edit(layer(own, options));
    return stack;
  }

  /** Returns a host that has left the cluster under its old name, or else a new one. */
  async takeHost(): Promise<ListedHost> {
    return this.#spare.pop() ?? { name: String(++this.#named), host: await this.network.addHost(this.list[0]?.host) };
  }

  /** `members` adds hosts, or removes those after the first. */
  override async edit({ members, ...changes }: Changes): Promise<void> {
    await super.edit(changes);
    if (typeof members !== "number") return;
    const list = [...this.list];
    this.#spare.push(...list.splice(1, Math.max(0, list.length - members)));
    while (list.length < members) list.push(await this.takeHost());
    await this.setHosts(list);
  }

  async setHosts(list: readonly ListedHost[]): Promise<void> {
    this.list = list;
    const entries = list.map(({ name, host, roles }) => ({ name, address: host.address, zone: `zone-${name}`, roles }));
    await super.edit({ target: { hosts: { list: entries } } });
    this.members = list.filter(({ roles }) => roles?.includes("member") ?? true).map((each) => this.toNode(each));
  }

  toNode({ name, host }: ListedHost): Member {
    const id = `${this.#cluster}-${name}`;
    return { id, url: `https://${host.address}:8443`, file: `/etc/quorumkit/${id}/node.yaml`, dataDirectory };
  }

  getHost({ id }: Member): SystemdHost {
    return this.list.find((each) => this.toNode(each).id === id)?.host ?? assert.fail(`${id} has no host`);
  }

  override async destroyDisks(members: readonly Member[]): Promise<void> {
    const destroy = (member: Member) => {
      const unit = `quorumkit-${member.id}`;
      const script = `systemctl kill --signal=KILL ${unit}; systemctl stop ${unit}; find ${dataDirectory} -mindepth 1 -delete`;
      return this.getHost(member).run(script);
    };
    await Promise.all(members.map(destroy));
  }

  override async findPid(member: Member): Promise<number> {
    return Number(await this.getHost(member).run(`systemctl show --value -p MainPID quorumkit-${member.id}`));
  }

  /** Without a preview, because the procedures run many updates. */
  override async up(changes: Changes): Promise<void> {
    await this.edit(changes);
    await this.shell("pulumi up --stack prod --skip-preview");
  }

  /** A member with an empty disk rejoins automatically. */
  override async replace(lost: Member): Promise<void> {
    await this.getHost(lost).run(`systemctl start quorumkit-${lost.id}`);
    await until(
      `${lost.id} is ready`,
      540_000,
      async () => (await connect(lost)("/api/v1/ready")).status === 200 || undefined,
    );
    await this.waitUntilHealthy();
  }

  override runOnMember({ id }: Member, commands: string): Promise<void> {
    const exec = `quorumkit recover exec --stack prod --member ${id} --`;
    return this.shell(commands.replace("quorumkit-node", exec).replace("--config node.yaml", ""));
  }

  override recoverQuorum(): Promise<void> {
    const find = (part: string) => findCommands("runbooks/procedures/quorum-lost", part);
    return this.shell(`${find("recover --stack prod || true")}\n${find("recover quorum --stack prod")}`);
  }

  override restoreInPlace(): Promise<void> {
    const commands = findCommands("restore", "recover stop").replace(/--at \S+/, "");
    return this.shell(commands.replaceAll("orders-1", this.first.id));
  }

  override initClone(): Promise<Stack> {
    return HostStack.create(this.project, this.network, this.workload, "clone");
  }

  override async waitForBackup(): Promise<{ from: string; revision: number }> {
    return { ...(await super.waitForBackup()), from: `s3://${bucket}/${this.#cluster}` };
  }

  override async saveLogs(t: TestContext): Promise<void> {
    const target = await mkdtemp(join(tmpdir(), "quorumkit-logs-"));
    for (const { name, host } of this.list) {
      const { stdout } = await host.attempt("journalctl --no-pager -o short-precise -u 'quorumkit-*'");
      await writeFile(join(target, `${name}.log`), stdout);
    }
    t.diagnostic(`${t.fullName}: the hosts' logs are in ${target}`);
  }
}
