/** The data and the clients of each system. The clients use enough of each limit that its lowest value rejects them. */
import assert from "node:assert/strict";
import type { SystemName } from "@quorumkit/schema";
import { fixture as vectorsFixture } from "../../node-runtime/workloads/vectors/testing/contract.ts";
import { startClockedNode } from "../artifacts/clocked-node.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { until } from "../support/until.ts";
import type { Client } from "../workloads/fixture.ts";
import { padding, type Scenario, succeed } from "./scenario.ts";

const tasks = "/api/v1/tasks";

interface Task {
  id: string;
  status: string;
  claim: { fencing_token: number };
}

/** Submits and claims two tasks, and completes one and fails the other. Returns their IDs. */
async function runTasks(client: Client, type: string): Promise<string[]> {
  for (const priority of [0, 9])
    await succeed(client, "POST", tasks, { type, priority, max_attempts: 3, payload: { padding } });
  const claim = { worker_id: "worker", types: [type], limit: 2 };
  const claimed = (await succeed<{ tasks: Task[] }>(client, "POST", `${tasks}/claim`, claim)).tasks;
  const [first = assert.fail("no task"), second = assert.fail("only one task")] = claimed;
  await succeed(client, "POST", `${tasks}/${first.id}/complete`, {
    fencing_token: first.claim.fencing_token,
    result: { padding },
  });
  await succeed(client, "POST", `${tasks}/${second.id}/fail`, {
    fencing_token: second.claim.fencing_token,
    error: "broken",
    retryable: false,
  });
  return [first.id, second.id];
}

const coordinator: Scenario = {
  section: "tasks",
  setUp: () => Promise.resolve({ retention: { finished_tasks: "300d" }, sweep_interval: "100ms" }),
  keyLimits: { task_types: ["build", "waiting"] },
  async populate({ app }) {
    const pending = await succeed<Task>(app, "POST", tasks, { type: "waiting" });
    const finished = await runTasks(app, "build");
    return async () => {
      for (const id of finished) await succeed(app, "GET", `${tasks}/${id}`);
      assert.equal((await succeed<Task>(app, "GET", `${tasks}/${pending.id}`)).status, "pending");
      await runTasks(app, "build");
    };
  },
  // A delayed task starts a sweep. The second one becomes pending only after the first sweep has finished.
  async maintain({ admin }) {
    for (const type of ["first-sweep", "second-sweep"]) {
      const { id } = await succeed<Task>(admin, "POST", tasks, { type, delay_seconds: 0.02 });
      await until("the sweep", 120_000, async () => {
        const { status } = await succeed<Task>(admin, "GET", `${tasks}/${id}`);
        return status === "scheduled" ? undefined : status;
      });
      await succeed(admin, "POST", `${tasks}/${id}/cancel`);
    }
  },
};

const ollamamax: Scenario = {
  section: "inference",
  async setUp(t) {
    const server = await MockOllama.start({});
    t.after(() => server.refuse());
    return {
      backends: [{ name: "mock", url: server.url }],
      aliases: [{ name: "chat", models: ["tiny"] }],
      allowed_origins: ["app://chat"],
    };
  },
  keyLimits: { inference: { models: ["tiny*", "chat*"] }, quotas: { tokens_per_day: 100_000_000 } },
  populate: ({ app }) =>
    Promise.resolve(async () => {
      for (const model of ["tiny", "chat"]) {
        const body = { model, prompt: padding, stream: false, options: { num_predict: 2 } };
        const { status, body: response } = await app("/api/generate", {
          method: "POST",
          body,
          headers: { origin: "app://chat" },
        });
        assert.equal(status, 200, JSON.stringify(response));
      }
    }),
};

const grape: Scenario = {
  section: "vectors",
  setUp: () => Promise.resolve({}),
  keyLimits: { collections: ["default"], quotas: { documents_per_day: 1_000_000, searches_per_day: 1_000_000 } },
  async populate({ app }) {
    const { write, exists } = vectorsFixture.load;
    const ids = ["first", "second", "third"];
    for (const id of ids) assert.equal((await write(app, id)).status, 200);
    let count = 0;
    return async () => {
      for (const id of ids) assert.ok(await exists(app, id), id);
      const documents = [count++, count++].map((number) => ({ id: `note${number}`, content: "a note" }));
      await succeed(app, "POST", "/api/v1/documents/batch", { documents });
      await succeed(app, "GET", `/api/v1/documents/note${count - 1}`);
    };
  },
  async maintain({ admin }) {
    await succeed(admin, "POST", "/admin/cluster/repair", {});
  },
};

const artifacts = "/api/v1/artifacts";
const manifestType = "application/vnd.oci.image.manifest.v1+json";

/** Returns the digest of a manifest. */
async function pull(client: Client, name: string, reference: string): Promise<string> {
  const { status, headers, body } = await client(`/v2/${name}/manifests/${reference}`, {
    headers: { accept: manifestType },
  });
  assert.equal(status, 200, `${name}:${reference}: ${JSON.stringify(body)}`);
  return String(headers["docker-content-digest"]);
}

function createMaif(): Scenario {
  let stopUpstream = (): Promise<void> => Promise.resolve();
  return {
    section: "artifacts",
    async setUp(t) {
      const origin = await startClockedNode(t);
      stopUpstream = origin.node.stop;
      for (const name of ["library/base", "team/app"])
        await origin.client.pushImage(name, "v1", Buffer.from(`"${name}"`));
      return {
        garbage_collection: { grace_period: "10m", undelete_window: "300d" },
        retention: {
          max_age: "300d",
          keep_versions: 10_000,
          tags: [{ repositories: ["team/*"], tags: ["*"], except: ["latest"], keep_last: 3 }],
        },
        immutable_tags: [{ repositories: ["team/*"], tags: ["v*"] }],
        quotas: [{ repositories: ["team/*"], max_size: "10Gi" }],
        public_repositories: ["team/*"],
        upstreams: [
          {
            registry: "up.test",
            url: origin.node.url,
            unprefixed_repositories: ["library/*"],
            keep_pulled_within: "300d",
          },
        ],
      };
    },
    keyLimits: { repositories: ["team/*", "up.test/*", "library/*"] },
    async populate({ app, node }) {
      const push = (name: string, tag: string, content: unknown) =>
        succeed(app, "PUT", `${artifacts}/${name}?tag=${tag}`, [content]);
      const digests = new Map<string, string>();
      // Larger than the lowest quota and the lowest size limit.
      const large = "x".repeat(1_100_000);
      for (const tag of ["v1", "latest", "deleted", "pr-1", "pr-2", "pr-3"]) {
        await push("team/app", tag, tag);
        digests.set(tag, await pull(app, "team/app", tag));
      }
      await push("team/app", "latest", "moved");
      await succeed(app, "DELETE", `/v2/team/app/manifests/${digests.get("deleted")}`);
      const cached = await until("the cache is complete", 60_000, async () => {
        const { config, layers } = await succeed<{ config: { digest: string }; layers: { digest: string }[] }>(
          app,
          "GET",
          "/v2/library/base/manifests/v1",
        );
        for (const { digest } of [config, ...layers]) await succeed(app, "GET", `/v2/library/base/blobs/${digest}`);
        return pull(app, "library/base", "v1");
      });
      // The cache now has the only copy.
      await stopUpstream();
      let pushes = 0;
      return async () => {
        for (const tag of ["v1", "pr-1", "pr-2", "pr-3"])
          assert.deepEqual(await succeed(app, "GET", `${artifacts}/team/app?tag=${tag}`), [tag]);
        assert.equal(await pull(node.connect(undefined), "team/app", "v1"), digests.get("v1"));
        await pull(app, "team/app", digests.get("latest") ?? "");
        assert.equal(await pull(app, "library/base", "v1"), cached);
        const deleted = await succeed(app, "GET", `${artifacts}/team/app/-/deleted`);
        assert.ok(
          JSON.stringify(deleted).includes(digests.get("deleted") ?? "?"),
          "the deleted image can be undeleted",
        );
        await push("team/large", `build-${pushes++}`, large);
      };
    },
    async maintain({ admin }) {
      await succeed(admin, "POST", `${artifacts}/-/garbage-collection`);
      await succeed(admin, "POST", `${artifacts}/-/scrub`);
    },
  };
}

export const scenarios: Readonly<Record<SystemName, Scenario>> = { coordinator, ollamamax, grape, maif: createMaif() };
