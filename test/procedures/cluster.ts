/** A cluster as its operator sees it on every target: its members' APIs, and a shell in the Pulumi project. */
import assert from "node:assert/strict";
import { debuglog } from "node:util";
import { type JsonRequestOptions, requestJson } from "../support/json-request.ts";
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
}

export function connect({ url }: Pick<Member, "url">): Client {
  return (path, options) =>
    requestJson(url + path, { ...options, headers: { authorization: `Bearer ${apiKey}`, ...options?.headers } });
}

export abstract class Cluster<Node extends Member = Member> {
  readonly project: ConsumerProject;
  members: readonly Node[];

  constructor(project: ConsumerProject, members: readonly Node[]) {
    this.project = project;
    this.members = members;
  }

  get first(): Node {
    return this.members[0] ?? assert.fail("the cluster has no members");
  }

  others(...excluded: readonly Member[]): Node[] {
    return this.members.filter((member) => !excluded.includes(member));
  }

  /** Kills the members and deletes their data. */
  abstract destroyDisks(members: readonly Node[]): Promise<void>;

  /** Runs commands in the project's directory. All of them must succeed. */
  async shell(commands: string): Promise<void> {
    debug("%s $ %s", new Date().toISOString(), commands.trim());
    debug("%s", await this.project.run("bash", "-ec", `exec 2>&1\n${commands}`));
  }

  /** Repeats a request to the first member until the response is 200 and matches. Returns its body. */
  poll<Body>(path: string, matches: (body: Body) => boolean = () => true, options?: JsonRequestOptions): Promise<Body> {
    return until(`the expected response from ${path}`, 300_000, async () => {
      const { status, body } = await connect(this.first)(path, options);
      assert.ok(status === 200 && matches(body as Body), `${status} ${JSON.stringify(body)}`);
      return body as Body;
    });
  }

  async findLeader(): Promise<Node> {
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

  /** The other members can report a healthy cluster before they notice a loss, so this asks the member itself first. */
  async waitUntilRejoined(member: Member): Promise<void> {
    const isReady = async () => (await connect(member)("/api/v1/ready")).status === 200 || undefined;
    await until(`${member.id} is ready`, 540_000, isReady);
    await this.waitUntilHealthy();
  }

  /** Writes a key that follows all acknowledged writes in backups and replication. Returns its revision. */
  async writeMarker(): Promise<number> {
    const request = { method: "PUT", body: true };
    return (await this.poll<{ mod_revision: number }>("/api/v1/kv/marker", undefined, request)).mod_revision;
  }
}
