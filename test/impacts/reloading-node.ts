/** A node in this process that runs the config which `pulumi up` derives from a spec, with a clock that a test advances. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { type NodeConfig, nodeConfigSchema, toWire } from "@quorumkit/schema";
import { readStack } from "../../cli/stack.ts";
import { backupPasswordFile } from "../../components/plan/backups.ts";
import { adminToken } from "../../components/plan/credentials.ts";
import { type RunningNode, startNode } from "../../node-runtime/node/start.ts";
import { recordingLog, temporaryDirectory } from "../../node-runtime/node/testing/in-process-node.ts";
import { type JsonRequestOptions, requestJson } from "../support/json-request.ts";
import type { Client } from "../workloads/fixture.ts";

export function toStackFile(spec: unknown): { text: string } {
  return { text: JSON.stringify({ config: { "quorumkit:cluster": spec } }) };
}

export class ReloadingNode {
  readonly #directory: string;
  #node: RunningNode | undefined;
  #skipped = 0;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async start(t: TestContext, spec: object): Promise<ReloadingNode> {
    const stack = new AsyncDisposableStack();
    t.after(() => stack.disposeAsync());
    const started = new ReloadingNode(await temporaryDirectory(t));
    for (const name of [adminToken, backupPasswordFile])
      await writeFile(join(started.#directory, name), `generated-${name}-0123456789abcdef`, { mode: 0o600 });
    const node = await startNode(await started.#writeConfig(spec), {
      configFile: started.#configFile,
      log: recordingLog("silent").log,
      ports: { api: 0, tls: 0, metrics: 0 },
      idleGraceMilliseconds: 0,
      now: () => started.now(),
    });
    stack.defer(() => node.stop());
    started.#node = node;
    return started;
  }

  get url(): string {
    return this.#node?.url ?? "";
  }

  get #configFile(): string {
    return join(this.#directory, "node.json");
  }

  now(): number {
    return Date.now() + this.#skipped;
  }

  skipHours(hours: number): void {
    this.#skipped += hours * 3_600_000;
  }

  /** Returns false if the node rejects the config, which also fails `pulumi up`. */
  async reload(spec: unknown): Promise<boolean> {
    await this.#writeConfig(spec);
    const result = await this.#node?.config.reload();
    assert.notEqual(result?.outcome, "not-hot");
    return result?.outcome !== "invalid";
  }

  /** Returns a client that waits as long as a rate limit tells it to, on the node's clock. */
  connect(credential: string | undefined): Client {
    const send = (path: string, { headers, ...options }: JsonRequestOptions = {}) => {
      const authorization = credential === undefined ? {} : { authorization: `Bearer ${credential}` };
      return requestJson(this.url + path, { timeout: 60_000, ...options, headers: { ...authorization, ...headers } });
    };
    return async (path, options) => {
      const response = await send(path, options);
      const wait = Number(response.headers["retry-after"]);
      if (response.status !== 429 || !(wait <= 60)) return response;
      this.#skipped += wait * 1000;
      return send(path, options);
    };
  }

  async #writeConfig(spec: unknown): Promise<NodeConfig> {
    const { plan, problems } = await readStack(toStackFile(spec), this.#directory);
    const config = plan?.nodes[0]?.config ?? assert.fail(JSON.stringify(problems));
    await writeFile(this.#configFile, JSON.stringify(toWire(nodeConfigSchema, config)));
    return config;
  }
}
