import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { assertRejected, call, claimOne, openApp } from "./testing/app.ts";

const url = "/api/tasks/complete";
const claim = { worker_id: "w", limit: 5 };

async function setUp(test: TestContext) {
  const opened = await openApp(test, { max_result_size: "1Ki" });
  const { app } = opened;
  await call(app, "POST", "/api/tasks/batch", { tasks: ["a", "a", "b", "a", "a"].map((type) => ({ type })) });
  const held = [];
  for (let n = 0; n < 3; n += 1) held.push(await claimOne(app));
  return { ...opened, results: held.map(({ id, token }) => ({ id, fencing_token: token })) };
}

const getCodes = ({ body }: { body: Record<string, unknown> }) =>
  (body["results"] as { error: { code: string } | null }[]).map(({ error }) => error?.code ?? null);

describe("a batch completion", () => {
  it("has an outcome for each result, claims the next tasks, and can be repeated", async (test) => {
    const { app, results } = await setUp(test);
    const [first, second, third] = results;
    assert.ok(first && second && third);
    const others = [
      { ...second, fencing_token: second.fencing_token + 1 },
      { ...third, result: "x".repeat(2_000) },
      { ...first, id: "0197a000-0000-7000-8000-000000000000" },
    ];
    const list = JSON.stringify([{ ...first, result: 0 }, ...others]).replace(
      '"result":0',
      '"result":9007199254740993',
    );
    const payload = `{"results":${list},"claim":${JSON.stringify(claim)}}`;
    for (const claimed of [2, 0]) {
      const response = await app.inject({
        method: "POST",
        url,
        payload,
        headers: { "content-type": "application/json" },
      });
      const body = response.json<{ tasks: unknown[] }>();
      assert.deepEqual(getCodes({ body }), [null, "fencing-token-stale", "body-too-large", "not-found"]);
      assert.equal(body.tasks.length, claimed);
    }
    assert.match((await app.inject(`/api/tasks/${first.id}`)).body, /"result":9007199254740993/);
  });

  it("is accepted in maintenance mode, and says why it claims nothing", async (test) => {
    const { app, tasks, results } = await setUp(test);
    await tasks.maintenance.enable("admin", null);
    const response = await call(app, "POST", url, { results, claim });
    assert.deepEqual(getCodes(response), [null, null, null]);
    assert.partialDeepStrictEqual(response.body, { tasks: [], claim_error: { status: 503, code: "maintenance" } });
  });

  it("respects the types of the credential", async (test) => {
    const { app, results } = await setUp(test);
    assertRejected(await call(app, "POST", url, { results, claim: { ...claim, types: ["a"] } }, "b"), 403, "forbidden");
    const response = await call(app, "POST", url, { results, claim }, "b");
    assert.deepEqual([getCodes(response), response.body["tasks"]], [["not-found", "not-found", null], []]);
  });

  it("changes nothing if any part is not valid", async (test) => {
    const { app, results } = await setUp(test);
    for (const body of [
      {},
      { results: [] },
      { results: [...results, { id: "x", fencing_token: 1 }] },
      { results, claim: { ...claim, limit: 101 } },
      { results, claim: { ...claim, wait_seconds: 1 } },
    ])
      assertRejected(await call(app, "POST", url, body), 400, "invalid-request");
    assert.partialDeepStrictEqual((await call(app, "GET", "/api/tasks/stats")).body, { counts: { running: 3 } });
  });
});
