/** The target hosts: members that are systemd units on test hosts. */
import assert from "node:assert/strict";
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { layer } from "@quorumkit/schema";
import type { ConsumerProject } from "../../support/packed-kit.ts";
import type { Changes } from "../../support/pulumi-project.ts";
import { root } from "../../support/toolchain.ts";
import { createHostNetwork, type HostNetwork, type SystemdHost } from "../../systemd/host.ts";
import { startBucket } from "../bucket.ts";
import type { Member } from "../cluster.ts";
import { createOperatorProject } from "../project.ts";
import { type Environment, Stack, type StackSettings } from "../stack.ts";

const dataDirectory = "/srv/data";

export interface ListedHost {
  name: string;
  host: SystemdHost;
  roles?: string[];
  away?: boolean;
}

/** The project has the Node.js that hosts get, so nothing is downloaded. */
export async function createHostsProject(cleanup: AsyncDisposableStack): Promise<ConsumerProject> {
  const project = await createOperatorProject(cleanup);
  await symlink(join(root, "node_modules", "node"), join(project.directory, "node_modules", "node"));
  return project;
}

export async function startHosts(shared: AsyncDisposableStack): Promise<Environment<HostStack>> {
  const network = shared.use(await createHostNetwork());
  return {
    address: network.ownAddress,
    addStack: (settings) => HostStack.init(network, settings),
    createStack: async (cleanup, workload, members) => {
      // Weaviate has the most ports. Without a firewall, the other systems take less time.
      const target = { hosts: { firewall: { enabled: "vectors" in workload } } };
      const options = layer(workload, await startBucket(cleanup, network.ownAddress), { target });
      const project = await createHostsProject(cleanup);
      return cleanup.use(await HostStack.init(network, { project, options, members }));
    },
  };
}

export class HostStack extends Stack {
  readonly network: HostNetwork;
  list: readonly ListedHost[] = [];
  /** Hosts that have left the cluster, with whatever they have kept. */
  readonly #spare: ListedHost[] = [];
  #named = 0;

  private constructor(network: HostNetwork, settings: StackSettings) {
    super(settings);
    this.network = network;
  }

  /** Creates the stack, its stack file and its hosts, and deploys nothing. */
  static init(network: HostNetwork, settings: StackSettings): Promise<HostStack> {
    const stack = new HostStack(network, settings);
    const hosts = {
      identity_file: network.identityFile,
      known_hosts_file: network.knownHostsFile,
      firewall: { enabled: true, allow: [`${network.ownAddress}/32`] },
      start_timeout: "3m",
      // Models are kept by default, and they are in the data directory.
      keep_data: stack.name === "prod" || "inference" in stack.options,
    };
    return stack.create(settings.members, { target: { kind: "hosts", hosts }, storage: { data_dir: dataDirectory } });
  }

  /** Returns a host that has left the cluster under its old name, or else a new one. */
  async takeHost(): Promise<ListedHost> {
    return this.#spare.pop() ?? { name: String(++this.#named), host: await this.network.addHost(this.list[0]?.host) };
  }

  /** Adds hosts, or removes those after the first. */
  protected async resize(members: number): Promise<Changes> {
    const list = [...this.list];
    this.#spare.push(...list.splice(1, Math.max(0, list.length - members)));
    while (list.length < members) list.push(await this.takeHost());
    return this.#useHosts(list);
  }

  override removeNewest(count: number): Promise<void> {
    this.#spare.push(...this.list.slice(-count));
    return this.setHosts(this.list.slice(0, -count));
  }

  setHosts(list: readonly ListedHost[]): Promise<void> {
    return this.edit(this.#useHosts(list));
  }

  /** Sets `members`, and returns the options that deploy them. */
  #useHosts(list: readonly ListedHost[]): Changes {
    this.list = list;
    this.members = list.filter(({ roles }) => roles?.includes("member") ?? true).map((each) => this.toNode(each));
    const entries = list.map(({ name, host, roles, away }) => ({
      name,
      address: host.address,
      zone: `zone-${name}`,
      roles,
      away,
    }));
    return { target: { hosts: { list: entries } } };
  }

  toNode({ name, host }: ListedHost): Member {
    return { id: `${this.clusterName}-${name}`, url: `https://${host.address}:8443` };
  }

  getHost({ id }: Member): SystemdHost {
    return this.list.find((each) => this.toNode(each).id === id)?.host ?? assert.fail(`${id} has no host`);
  }

  destroyDisks(members: readonly Member[]): Promise<void> {
    return this.editDisks("find . -mindepth 1 -delete", members);
  }

  async editDisks(script: string, members = this.members): Promise<void> {
    const edit = (member: Member) => {
      const unit = `quorumkit-${member.id}`;
      const kill = `systemctl kill --signal=KILL ${unit}; systemctl stop ${unit}`;
      return this.getHost(member).run(`${kill}; cd ${dataDirectory} && { ${script}; }`);
    };
    await Promise.all(members.map(edit));
  }

  stopLastToRestart(): Promise<void> {
    return this.editDisks("true", this.members.slice(-1));
  }

  async startMembers(members = this.members): Promise<void> {
    await Promise.all(members.map((member) => this.getHost(member).run(`systemctl start quorumkit-${member.id}`)));
  }

  findIncarnation(member: Member): Promise<string> {
    return this.getHost(member).run(`systemctl show --value -p InvocationID quorumkit-${member.id}`);
  }

  async restart(): Promise<void> {
    await Promise.all(this.list.map(({ host }) => host.powerOff()));
    await Promise.all(this.list.map(({ host }) => host.powerOn()));
  }

  /** A member with an empty disk rejoins automatically. */
  async replace(lost: Member): Promise<void> {
    await this.startMembers([lost]);
    await this.waitUntilRejoined(lost);
  }

  initClone(): Promise<Stack> {
    return HostStack.init(this.network, { project: this.project, name: "clone", options: this.options, members: 1 });
  }

  protected async readLogs(): Promise<Map<string, string>> {
    const logs = new Map<string, string>();
    for (const { name, host } of this.list)
      logs.set(name, (await host.attempt("journalctl --no-pager -o short-precise -u 'quorumkit-*'")).stdout);
    return logs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.list, ...this.#spare].map(({ host }) => host.powerOff()));
  }
}
