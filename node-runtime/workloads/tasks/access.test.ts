import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";

type Send = (method: string, path: string, body?: object) => ReturnType<typeof call>;

/** Starts a node that requires authentication, and returns clients for API keys with these options. */
async function nodeWithKeys(t: TestContext, keys: readonly { name: string }[]) {
  const api_keys = keys.map((options) => ({ ...options, key: `sk-${options.name}-0123456789abcdef` }));
  const { url } = await startTestNode(t, { security: { auth: { enabled: true }, api_keys } });
  return (name: string): Send =>
    (method, path, body) =>
      call(url, `/api/v1/${path}`, { method, body, headers: { "x-api-key": `sk-${name}-0123456789abcdef` } });
}

test("worker and submitter keys can each do only their own part", async (t) => {
  const as = await nodeWithKeys(
    t,
    ["worker", "submitter"].map((name) => ({ name, permissions: [name] })),
  );
  const worker = as("worker");
  const submitter = as("submitter");
  assert.equal((await worker("POST", "tasks", { type: "build" })).status, 403);
  const submitted = await submitter("POST", "tasks", { type: "build" });
  assert.equal(submitted.status, 201);
  const id = String(submitted.body["id"]);
  const rejected = await submitter("POST", "tasks/claim", { worker_id: "w" });
  assert.deepEqual(
    [rejected.status, rejected.body["detail"]],
    [403, "this request requires the permission tasks:work, which submitter does not have"],
  );
  const claimed = await worker("POST", "tasks/claim", { worker_id: "w" });
  const [task] = claimed.body["tasks"] as { claim: { fencing_token: number } }[];
  const fencing_token = task?.claim.fencing_token;
  for (const step of ["heartbeat", "complete"]) {
    assert.equal((await submitter("POST", `tasks/${id}/${step}`, { fencing_token })).status, 403, step);
    assert.equal((await worker("POST", `tasks/${id}/${step}`, { fencing_token })).status, 200, step);
  }
  for (const path of ["tasks", "tasks/stats", `tasks/${id}`, "operations", "health/operations"]) {
    assert.equal((await submitter("GET", path)).status, 200, path);
    assert.equal((await worker("GET", path)).status, 403, path);
  }
  for (const send of [worker, submitter]) {
    assert.equal((await send("GET", "kv")).status, 403);
    assert.equal((await send("PUT", "kv/a", {})).status, 403);
  }
});

test("a key scoped to some task types cannot access other types", async (t) => {
  const permissions = ["data:*"];
  const api_keys = [
    { name: "all", permissions },
    { name: "builder", permissions, task_types: ["build", "test"] },
  ];
  const as = await nodeWithKeys(t, api_keys);
  const all = as("all");
  const builder = as("builder");
  const submit = async (type: string) => String((await all("POST", "tasks", { type })).body["id"]);
  const deploy = await submit("deploy");
  const build = await submit("build");
  const getIds = ({ body }: Awaited<ReturnType<Send>>) => (body["tasks"] as { id: string }[]).map(({ id }) => id);

  const rejected = await builder("POST", "tasks", { type: "deploy" });
  assert.deepEqual(
    [rejected.status, rejected.body["detail"]],
    [403, "this credential is only for tasks of type build or test"],
  );
  assert.equal((await builder("POST", "tasks", { type: "test" })).status, 201);

  assert.equal((await builder("GET", "tasks?type=deploy")).status, 403);
  assert.ok(!getIds(await builder("GET", "tasks")).includes(deploy));
  assert.deepEqual(getIds(await builder("GET", "tasks?type=build")), [build]);
  // A task of another type gets the same response as a missing one.
  const unknown = deploy.replace(/.$/, (last) => (last === "0" ? "1" : "0"));
  for (const id of [deploy, unknown]) {
    const { status, body } = await builder("GET", `tasks/${id}`);
    assert.deepEqual([status, body["detail"]], [404, `there is no task ${id} of type build or test`]);
  }
  for (const step of ["cancel", "retry"]) assert.equal((await builder("POST", `tasks/${deploy}/${step}`)).status, 404);
  assert.equal((await builder("DELETE", `tasks/${deploy}`)).status, 404);

  const operations = (await builder("GET", "operations")).body["operations"] as { type: string }[];
  assert.deepEqual(
    operations.map(({ type }) => type),
    ["build", "test"],
  );
  assert.equal((await builder("GET", "health/operations")).status, 403);

  assert.equal((await builder("POST", "tasks/claim", { worker_id: "w", types: ["deploy"] })).status, 403);
  const claimed = await builder("POST", "tasks/claim", { worker_id: "w", limit: 9 });
  assert.equal(getIds(claimed).length, 2);
  assert.deepEqual(getIds(await all("POST", "tasks/claim", { worker_id: "w", limit: 9 })), [deploy]);
  const fencing_token = 1;
  for (const step of ["heartbeat", "complete", "release"]) {
    assert.equal((await builder("POST", `tasks/${deploy}/${step}`, { fencing_token })).status, 404, step);
  }
});

test("an unauthenticated node rejects a task from a page of a different origin", async (t) => {
  const { url } = await startTestNode(t, {});
  const submit = (origin: string) =>
    call(url, "/api/v1/tasks", { method: "POST", body: { type: "build" }, headers: { origin } });
  assert.equal((await submit("https://example.com")).status, 403);
  assert.equal((await submit(url)).status, 201);
});
