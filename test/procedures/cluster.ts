/** Members that run as processes of the package: what an operator can do with them, and how their hosts fail. */
import assert from "node:assert/strict";
import { readFile, rm } from "node:fs/promises";
import { debuglog } from "node:util";
import {
  findNodes,
  identify,
  type ProcessIdentity,
  signalProcess,
  waitForExit,
} from "../../components/provider/process/process-table.ts";
import { type JsonRequestOptions, requestJson } from "../support/json-request.ts";
import { readSteps } from "../support/markdown.ts";
import type { ConsumerProject } from "../support/packed-kit.ts";
import { until } from "../support/until.ts";
import type { Client } from "../workloads/fixture.ts";

/** NODE_DEBUG=procedures prints each command, its output, and the failed writes. */
export const debug = debuglog("procedures");

/** The credential of the tests' own requests. */
export const apiKey = "the-api-key-of-the-tests-of-the-procedures";

export interface Member {
  id: string;
  url: string;
  /** Its config file. */
  file: string;
  dataDirectory: string;
}

export function connect({ url }: Pick<Member, "url">): Client {
  return (path, options) =>
    requestJson(url + path, { ...options, headers: { authorization: `Bearer ${apiKey}`, ...options?.headers } });
}

/** Returns the member's node, followed by its engines. */
export async function listProcesses({ file }: Pick<Member, "file">): Promise<ProcessIdentity[]> {
  const [node] = await findNodes(file);
  if (node === undefined) return [];
  const children = await readFile(`/proc/${node.pid}/task/${node.pid}/children`, "utf8").catch(() => "");
  const engines = await Promise.all(children.split(" ").filter(Boolean).map(Number).map(identify));
  return [node, ...engines.filter((engine) => engine !== undefined)];
}

/** Kills the nodes and their engines at the same time. */
export async function crash(members: readonly Pick<Member, "file">[]): Promise<void> {
  const processes = (await Promise.all(members.map(listProcesses))).flat();
  for (const process of processes) await signalProcess(process, "SIGKILL");
  for (const process of processes) assert.ok(await waitForExit(process, 60_000));
}

export async function destroyDisks(members: readonly Member[]): Promise<void> {
  await crash(members);
  for (const { id, dataDirectory } of members) {
    debug("destroying the disk of %s", id);
    await rm(dataDirectory, { recursive: true });
  }
}

export class Cluster {
  readonly project: ConsumerProject;
  members: readonly Member[];

  constructor(project: ConsumerProject, members: readonly Member[]) {
    this.project = project;
    this.members = members;
  }

  get first(): Member {
    return this.members[0] ?? assert.fail("the cluster has no members");
  }

  others(...excluded: readonly Member[]): Member[] {
    return this.members.filter((member) => !excluded.includes(member));
  }

  destroyDisks(members: readonly Member[]): Promise<void> {
    return destroyDisks(members);
  }

  async findPid(member: Member): Promise<number | undefined> {
    return (await listProcesses(member))[0]?.pid;
  }

  /** Runs a `quorumkit-node` command of the docs, which call the member's config `node.yaml`. */
  runOnMember({ file }: Member, commands: string): Promise<void> {
    return this.shell(commands.replace("node.yaml", file));
  }

  recoverQuorum(survivor: Member): Promise<void> {
    return this.followRunbook("quorum-lost", [survivor, ...this.others(survivor)]);
  }

  /** Runs commands in the project's directory. All of them must succeed. */
  async shell(commands: string): Promise<void> {
    debug("%s $ %s", new Date().toISOString(), commands.trim());
    debug("%s", await this.project.run("bash", "-ec", `exec 2>&1\n${commands}`));
  }

  /**
   * Runs the steps for processes of a page in docs/runbooks/procedures.
   * @param roles the members that the page calls node-1, node-2 and node-3
   */
  async followRunbook(page: string, roles: readonly Member[]): Promise<void> {
    const steps = readSteps(`docs/runbooks/procedures/${page}.md`).filter(
      ({ heading }) => heading === "Processes and systemd",
    );
    assert.ok(steps.length > 0, `${page}.md has no steps for processes`);
    const resolve = (name: string, number: string, extension?: string): string => {
      const { id, file } = roles[Number(number) - 1] ?? assert.fail(`no member is ${name}`);
      return extension === undefined ? id : file;
    };
    for (const { commands } of steps) await this.shell(commands.replaceAll(/node-(\d)(\.yaml)?/g, resolve));
  }

  replace(lost: Member): Promise<void> {
    return this.followRunbook("replace-node", [...this.others(lost).slice(0, 2), lost]);
  }

  /** Starts members whose hosts are up again. */
  async start(members: readonly Pick<Member, "file">[]): Promise<void> {
    for (const { file } of members) await this.shell(`quorumkit-node recover restart --config ${file} --start --yes`);
  }

  /** Repeats a request to the first member until the response is 200 and matches. Returns its body. */
  poll<Body>(path: string, matches: (body: Body) => boolean = () => true, options?: JsonRequestOptions): Promise<Body> {
    return until(`the expected response from ${path}`, 300_000, async () => {
      const { status, body } = await connect(this.first)(path, options);
      assert.ok(status === 200 && matches(body as Body), `${status} ${JSON.stringify(body)}`);
      return body as Body;
    });
  }

  async findLeader(): Promise<Member> {
    const { leader } = await this.poll<{ leader: string | null }>(
      "/api/v1/cluster/leader",
      (body) => body.leader !== null,
    );
    return this.members.find(({ id }) => id === leader) ?? assert.fail(`the leader ${leader} is not a member`);
  }

  /** The check that docs/scaling.md asks for before a change. */
  async waitUntilHealthy(): Promise<void> {
    await this.poll<{ status: string; quorum: { healthy: number } }>(
      "/api/v1/cluster/health",
      ({ status, quorum }) => status === "healthy" && quorum.healthy === this.members.length,
    );
  }

  /** Writes a key that follows all acknowledged writes in backups and replication. Returns its revision. */
  async writeMarker(): Promise<number> {
    const request = { method: "PUT", body: true };
    return (await this.poll<{ mod_revision: number }>("/api/v1/kv/marker", undefined, request)).mod_revision;
  }
}
