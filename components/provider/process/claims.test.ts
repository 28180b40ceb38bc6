import assert from "node:assert/strict";
import { execFile, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { promisify } from "node:util";
import type { Properties } from "../core/handler.ts";
import {
  claimNode,
  findDataDirectoryUser,
  rejectNodeRunningElsewhere,
  rejectDifferentData,
  type NodeClaims,
} from "./claims.ts";
import { spawnLookalike } from "./testing/lookalike-process.ts";

function node(name: string, port: number, more: Properties = {}): Properties {
  const config = {
    system: "coordinator",
    node: { id: `${name}-1` },
    api: { port },
    monitoring: { metrics_port: port + 1 },
    storage: { data_dir: `/srv/${name}` },
  };
  return { configFile: `/srv/${name}/node.yaml`, config, ...more };
}

describe("two resources of one program", () => {
  const reasons = (...nodes: Properties[]) => {
    const wanted: NodeClaims = new Map();
    return nodes
      .flatMap((news, index) => claimNode(wanted, `urn:${index}`, undefined, news))
      .map(({ reason }) => reason);
  };

  test("may have nodes that do not conflict", () => {
    assert.deepEqual(reasons(node("a", 9000), node("b", 9010)), []);
  });

  for (const [what, second] of [
    ["the config file /srv/a/node.yaml", node("b", 9010, { configFile: "/srv/a/node.yaml" })],
    ["api.port 9000", node("b", 9000)],
  ] as const) {
    test(`cannot share ${what}`, () => {
      const [reason = "", ...more] = reasons(node("a", 9000), second);
      assert.ok(reason.startsWith(`node b-1 would share ${what} with node a-1 of urn:0.`), reason);
      assert.deepEqual(more, []);
    });
  }

  test("are identified by URN, because a resource is checked several times", () => {
    const wanted: NodeClaims = new Map();
    for (const port of [9000, 9000, 9010]) assert.deepEqual(claimNode(wanted, "urn", undefined, node("a", port)), []);
  });
});

describe("a new resource whose node is already running", () => {
  let home: string;
  let running: ChildProcess;

  /** A node with its files and data in one directory. */
  const nodeIn = (directory: string, data = join(directory, "data")): Properties => {
    const { config } = node("a", 9000);
    return {
      configFile: join(directory, "node.yaml"),
      config: { ...(config as Properties), storage: { data_dir: data } },
    };
  };

  beforeEach(async () => {
    home = await mkdtemp(join(tmpdir(), "quorumkit my $HOME's "));
    await mkdir(join(home, "data"));
    await writeFile(join(home, "data", "kept"), "");
    const configFile = join(home, "node.yaml");
    await writeFile(configFile, JSON.stringify(nodeIn(home)["config"]));
    running = await spawnLookalike(configFile);
  });

  afterEach(async () => {
    running.kill("SIGKILL");
    await rm(home, { recursive: true });
  });

  test("suggests commands that move the data if the files are elsewhere, even into a subdirectory", async () => {
    const inner = join(home, "a-1");
    const [failure] = await rejectNodeRunningElsewhere(nodeIn(inner), undefined);
    const commands = /pulumi up: (.*)$/.exec(failure?.reason ?? "")?.[1] ?? "false";
    await promisify(execFile)("sh", ["-c", commands]);
    assert.ok(existsSync(join(inner, "data", "kept")));
  });

  test("protects the data of a node whose config this release rejects", async () => {
    const file = join(home, "node.yaml");
    await writeFile(file, JSON.stringify({ ...(nodeIn(home)["config"] as Properties), future_option: true }));
    assert.deepEqual(await rejectDifferentData(nodeIn(home)), []);
    assert.equal((await rejectDifferentData(nodeIn(home, "/srv/empty"))).length, 1);
    assert.equal((await rejectNodeRunningElsewhere(nodeIn(join(home, "a-1")), undefined)).length, 1);
    assert.equal(await findDataDirectoryUser(join(home, "data"), "/srv/other.yaml"), file);
    await rm(file);
    assert.match((await rejectDifferentData(nodeIn(home)))[0]?.reason ?? "", /location of its data is unknown/);
  });

  test("adopts the node only together with its data", async () => {
    assert.deepEqual(await rejectDifferentData(nodeIn(home)), []);
    const [failure, ...more] = await rejectDifferentData(nodeIn(home, "/srv/empty"));
    assert.equal(failure?.property, "config.storage.data_dir");
    assert.match(failure.reason, /node a-1 is already running.* Revert storage.data_dir/);
    assert.deepEqual(more, []);
  });
});
