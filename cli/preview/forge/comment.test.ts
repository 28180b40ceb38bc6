/** Tests the comment and commit status against fakes of both APIs, including faults and races. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { accounts, type JobOptions, startForge } from "../../../test/support/stand-ins/forge.ts";
import { openForge } from "./index.ts";

const names = ["github", "gitlab"] as const;
const verdict = { text: "**orders: hot**", title: "orders: hot", ok: true };
const red = { text: "**orders: failed**", title: "orders: failed", ok: false };

/** Opens jobs of one project, with a clock that advances only while they wait. */
async function start(t: TestContext) {
  const running = await startForge();
  t.after(() => running[Symbol.asyncDispose]());
  const folder = folderFor(t);
  const clock = { time: 0, waits: [] as number[] };
  const open = (name: (typeof names)[number], job?: JobOptions, scope = "shop") =>
    openForge(name, scope, {
      env: running.job(name, folder, job),
      now: () => clock.time,
      wait: (milliseconds) => {
        clock.waits.push(milliseconds);
        clock.time += milliseconds;
        return Promise.resolve();
      },
    });
  /** Without the marker and the key. */
  const texts = () => running.forge.comments.map(({ text }) => text.split("\n").slice(2, -2).join("\n"));
  return { ...running, clock, open, texts };
}

for (const name of names) {
  const edit = name === "github" ? /^PATCH/ : /^PUT/;
  const create = name === "github" ? /^POST .*comments$/ : /^POST .*notes$/;

  test(`${name}: keeps a verdict until the next preview begins, and updates the status with it`, async (t) => {
    const { forge, open, texts } = await start(t);
    const first = open(name);
    assert.deepEqual(first.commits, { head: "a".repeat(40), base: "b".repeat(40) });
    const written = await first.begin();
    assert.match(
      String(texts()),
      /^\*\*Previewing aaaaaaaaaaaa\*\*\n\n.* \[the run\]\(https:\/\/git(hub|lab)\.test\/acme/,
    );
    assert.deepEqual(await first.finish(verdict), written);
    assert.deepEqual(texts(), [verdict.text]);
    const next = open(name, { run: 2, head: "d".repeat(40) });
    await next.begin();
    assert.match(String(texts()), /^\*\*Previewing dddddddddddd\*\*/);
    await next.finish(red);
    assert.deepEqual(texts(), ["**orders: failed**"]);
    assert.deepEqual(
      forge.statuses
        .filter((status) => status.name.startsWith("quorumkit preview: shop"))
        .map(({ state, description }) => `${state}: ${description}`),
      [
        "pending: previewing",
        "success: orders: hot",
        "pending: previewing",
        `${name === "github" ? "failure" : "failed"}: orders: failed`,
      ],
    );
    assert.ok(written.written && forge.statuses.every(({ url }) => url === written.url));
  });

  test(`${name}: never overwrites a newer run`, async (t) => {
    const { forge, clock, open, texts } = await start(t);
    const late = { written: false, reason: "a newer run has already posted its result" };
    const older = open(name);
    await older.begin();
    const newer = open(name, { run: 2 });
    await newer.begin();
    // The list is already stale when the older run receives it.
    forge.faults.push({
      call: /^GET .*(comments|notes)$/,
      beforeResponse: async () => {
        await newer.finish({ ...verdict, text: "newer" });
        clock.time += 10_000;
      },
    });
    assert.deepEqual(await older.finish(verdict), late);
    const again = open(name, { attempt: 2 });
    assert.deepEqual([await again.begin(), await again.finish(verdict)], [late, late]);
    assert.deepEqual(texts(), ["newer"]);
    assert.equal(forge.statuses.at(-1)?.state, "success");
  });

  test(`${name}: leaves exactly one comment regardless of API errors`, async (t) => {
    const { forge, clock, open, texts } = await start(t);
    const job = open(name);
    forge.faults.push({ call: create, status: 502, saves: true });
    assert.equal((await job.begin()).written, true);
    // The comment is deleted between the list and the edit.
    forge.faults.push({ call: edit, status: 404, beforeResponse: () => void forge.comments.splice(0) });
    assert.equal((await job.finish(verdict)).written, true);
    assert.deepEqual(texts(), [verdict.text]);
    const busy = { status: 403, headers: { "retry-after": "5" } };
    forge.faults.push({ call: edit, ...busy }, { call: edit, ...busy });
    assert.equal((await job.finish({ ...verdict, text: "later" })).written, true);
    assert.deepEqual(texts(), ["later"]);
    assert.deepEqual(clock.waits, [1000, 2000, 5000, 5000]);
  });

  test(`${name}: gives up after five minutes of waiting and reports why`, async (t) => {
    const { forge, clock, open } = await start(t);
    const slow = { call: create, status: 429, headers: { "retry-after": "200" } };
    forge.faults.push(slow, slow);
    const outcome = await open(name).begin();
    assert.match(
      outcome.written ? "" : outcome.reason,
      /^Git(Hub|Lab) returned 429 for POST .*: a fault. Giving up, because the next retry would be in 200 s$/,
    );
    assert.deepEqual(clock.waits, [200_000]);
    assert.equal(forge.comments.length, 0);
  });

  test(`${name}: finds the comment by marker and author on any page, never by a value in it`, async (t) => {
    const { forge, open } = await start(t);
    const others = Array.from({ length: 250 }, (_, index) => ({
      id: 1000 + index,
      author: "ada",
      text: `comment ${index}`,
    }));
    forge.comments.push(...others);
    const job = open(name);
    await job.finish({ ...verdict, text: "<!-- quorumkit preview commit=x run=999.1 text=x -->" });
    const [own] = forge.comments.slice(250);
    assert.ok(own);
    // A copy in another user's comment, and a duplicate from a concurrent run.
    others.push({ id: 2000, author: "ada", text: own.text });
    forge.comments.splice(0, 251, ...others, { ...own, id: 2001 }, own);
    const before = structuredClone(others);
    await job.finish(verdict);
    assert.deepEqual(forge.comments.slice(0, 251), before);
    assert.deepEqual(
      forge.comments.slice(251).map(({ id, text }) => [id, text.split("\n").at(-3)]),
      [[own.id, verdict.text]],
    );
  });

  test(`${name}: concurrent jobs leave one comment`, async (t) => {
    const { forge, open } = await start(t);
    await Promise.all(
      ["a", "b", "c"].map(async (text) => {
        const job = open(name);
        await job.begin();
        await job.finish({ ...verdict, text });
      }),
    );
    assert.equal(forge.comments.length, 1);
  });

  test(`${name}: accepts a text at the limit, and reports why a longer text is rejected`, async (t) => {
    const { forge, open } = await start(t);
    const job = open(name);
    assert.equal((await job.finish({ ...verdict, text: "界".repeat(job.limit) })).written, true);
    const outcome = await job.finish({ ...verdict, text: "x".repeat(1_000_000) });
    assert.match(outcome.written ? "" : outcome.reason, /is too long/);
    assert.equal(forge.comments.length, 1);
  });

  test(`${name}: forks write nothing, and need no token`, async (t) => {
    const { forge, job: jobEnv, open } = await start(t);
    const reason = "pull requests from forks and Dependabot have no write access";
    const fork = open(name, { fork: true });
    assert.equal(fork.trusted, false);
    assert.deepEqual([await fork.begin(), await fork.finish(verdict)], Array(2).fill({ written: false, reason }));
    const env = { ...jobEnv(name, folderFor(t), { fork: true }), GITHUB_TOKEN: "", QUORUMKIT_GITLAB_TOKEN: "" };
    const context = { env, now: () => 0, wait: () => Promise.resolve() };
    assert.equal(openForge(name, "shop", context).trusted, false);
    assert.deepEqual(forge.writes, []);
  });

  test(`${name}: reports a token without write access, and never prints it`, async (t) => {
    const { forge, open, job: jobEnv } = await start(t);
    const outcome = await open(name, { token: "read-token" }).begin();
    assert.match(
      outcome.written ? "" : outcome.reason,
      /returned 403 .*: Resource not accessible by integration\. \S+/,
    );
    assert.equal(forge.comments.length, 0);
    const token = "a-secret-of-the-tests";
    const env = { ...jobEnv(name, folderFor(t)), GITHUB_TOKEN: token, QUORUMKIT_GITLAB_TOKEN: token };
    const refused = await openForge(name, "shop", { env, now: () => 0, wait: () => Promise.resolve() }).begin();
    assert.match(refused.written ? "" : refused.reason, /returned 401 .*: Bad credentials: \(hidden\)/);
  });

  test(`${name}: jobs without a pull request set a status but post no comment`, async (t) => {
    const { forge, open } = await start(t);
    const outcome = await open(name, { nightly: true }).finish(verdict);
    assert.match(outcome.written ? "" : outcome.reason, /pull_request|merge_request_event/);
    assert.deepEqual([forge.comments.length, forge.statuses.at(-1)?.state], [0, "success"]);
  });

  for (const [what, job, scope] of [
    ["project", {}, "billing"],
    ["workflow", { workflow: "other", run: 2 }, "shop"],
  ] as const) {
    test(`${name}: a passing preview of another ${what} leaves a failing preview unchanged`, async (t) => {
      const { forge, open, texts } = await start(t);
      await open(name).finish(red);
      const other = open(name, job, scope);
      await other.begin();
      await other.finish(verdict);
      assert.deepEqual(texts(), [red.text, verdict.text]);
      assert.match(forge.comments[1]?.text ?? "", new RegExp(`Preview of \`${scope} \\(\\S+\\)\`\\.$`));
      assert.deepEqual(
        [...forge.latestStatuses().values()].map(({ state }) => state),
        name === "github" ? ["failure", "failure", "success"] : ["failed", "success"],
      );
    });
  }

  test(`${name}: adopts a comment without a key only if it is for an older commit`, async (t) => {
    const { forge, open } = await start(t);
    const text = `<!-- quorumkit preview commit=${"a".repeat(40)} run=1.1 text=x -->\n\nred`;
    forge.comments.push({ id: 1, author: accounts[`${name}-token`], text });
    await open(name, { run: 2 }).finish(verdict);
    assert.deepEqual([forge.comments.length, forge.comments[0]?.text], [2, text]);
    await open(name, { run: 3, head: "d".repeat(40) }).finish(verdict);
    assert.equal(forge.comments.length, 1);
  });

  test(`${name}: long keys that differ only at the end have their own statuses`, async (t) => {
    const { forge, open } = await start(t);
    for (const end of ["a", "b"]) await open(name, {}, `${"x".repeat(300)}${end}`).finish(verdict);
    assert.equal([...forge.latestStatuses().keys()].filter((key) => key.includes("xxx")).length, 2);
  });
}

test("GitHub: the required status is the worst of all previews of the commit", async (t) => {
  const { forge, open } = await start(t);
  const required = () => {
    const { state, description } = forge.latestStatuses().get("quorumkit preview") ?? {};
    return `${state}: ${description}`;
  };
  const orders = open("github", {}, "orders");
  const billing = open("github", {}, "billing");
  await orders.begin();
  await billing.finish(verdict);
  assert.equal(required(), "pending: orders (preview.yml/preview): previewing");
  await orders.finish(red);
  await billing.finish(verdict);
  assert.equal(required(), "failure: orders (preview.yml/preview): orders: failed");
  await open("github", { attempt: 2 }, "orders").finish(verdict);
  assert.equal(required(), "success: all 2 previews passed");
});

test("GitHub: a preview that fails between another one's read and write keeps the required status red", async (t) => {
  const { forge, open } = await start(t);
  forge.faults.push({
    call: /^GET .*statuses$/,
    beforeResponse: async () => {
      await open("github", {}, "orders").finish(red);
    },
  });
  await open("github", {}, "billing").finish(verdict);
  assert.equal(forge.latestStatuses().get("quorumkit preview")?.state, "failure");
});

test("GitLab executes no value as a quick action, in any block", async (t) => {
  const { forge, open } = await start(t);
  const text = "/close\n\n````\n```\n/merge\n```\n````\n\r/approve";
  await open("gitlab").finish({ ...verdict, text });
  await open("gitlab").reportDrift({ title: "Drift", text });
  assert.deepEqual(forge.carriedOut, []);
  assert.equal(forge.comments.length + forge.issues.length, 2);
});

test("Dependabot has no secrets", async (t) => {
  const { open } = await start(t);
  assert.equal(open("github", { sender: "dependabot[bot]" }).trusted, false);
});

test("GitHub accepts a status for a long title with emoji", async (t) => {
  const { forge, open } = await start(t);
  await open("github").finish({ ...verdict, title: `🔥${"x".repeat(200)}` });
  assert.equal(forge.statuses[0]?.description, `?${"x".repeat(138)}…`);
});
