import assert from "node:assert/strict";
import { join } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { runNodeTests } from "./node-tests.mjs";
import { temporaryFolder } from "./temporary.mjs";

const imports = 'import { test, describe, before } from "node:test";\n';

/**
 * @param {import("node:test").TestContext} context
 * @param {Record<string, string>} files
 */
function runFiles(context, files, env = process.env, options = {}) {
  const root = temporaryFolder(
    context,
    Object.fromEntries(Object.entries(files).map(([name, text]) => [name, imports + text])),
  );
  const paths = Object.keys(files);
  return runNodeTests({
    node: process.execPath,
    root,
    files: paths,
    concurrency: 2,
    timeoutSeconds: 60,
    env,
    ...options,
    onProgress: () => {},
  });
}

test("tests with ownNetwork see only the loopback interface", async (context) => {
  const file = `import { networkInterfaces } from "node:os";
    import assert from "node:assert/strict";
    test("interfaces", () => assert.deepEqual(Object.keys(networkInterfaces()), ["lo"]));`;
  const own = await runFiles(context, { "a.test.mjs": file }, process.env, { ownNetwork: true });
  assert.deepEqual([own.passed, own.failed], process.getuid?.() === 0 ? [1, 0] : [0, 1], JSON.stringify(own));
});

test("tests and subtests are counted, suites are not", async (context) => {
  const outcome = await runFiles(context, {
    "a.test.mjs":
      'test("one", () => {}); describe("suite", () => { test("two", () => {}); test("three", () => {}); });',
    "b.test.mjs": 'test("parent", async (t) => { await t.test("child", () => {}); });',
  });
  assert.deepEqual([outcome.passed, outcome.failed, outcome.failures], [5, 0, []]);
});

test("files that share a process keep their own hooks, names and failures", async (context) => {
  const files = {
    "a.test.mjs": `import { after, beforeEach } from "node:test";
      beforeEach(() => void (globalThis.calls = (globalThis.calls ?? 0) + 1));
      after(() => void (globalThis.isClosed = true));
      await new Promise((resolve) => setImmediate(resolve));
      test("one", () => new Promise((resolve) => setTimeout(resolve, 20)));
      describe("suite", () => test("fails", () => Promise.reject(new Error("expected"))));`,
    "b.test.mjs": 'throw new Error("cannot load");',
    "c.test.mjs": `import assert from "node:assert/strict";
      test("after a", () => assert.deepEqual([globalThis.calls, globalThis.isClosed], [2, true]));`,
    "d.test.mjs": `// Runs in its own process.\nimport assert from "node:assert/strict";
      test("alone", () => assert.equal(globalThis.calls, undefined));`,
    "e.test.mjs": `import { after } from "node:test";
      after(() => Promise.reject(new Error("in the hook")));
      test("two", () => {});`,
  };
  const { passed, failures } = await runFiles(context, files, process.env, { sharesProcesses: true });
  assert.deepEqual(
    failures.map(({ title, text }) => [title, text.split("\n")[0]]),
    [
      ["a.test.mjs: suite > fails", "Error: expected"],
      ["b.test.mjs: loading the file, or a hook", "Error: cannot load"],
      ["e.test.mjs: loading the file, or a hook", "Error: in the hook"],
    ],
  );
  assert.equal(passed, 4);
});

test("subfolders share the process of their second-level folder, and workloads have one each", async (context) => {
  const names = ["a/b/one", "a/b/c/two", "a/d/one", "a/workloads/b/one", "a/workloads/b/c/two", "a/workloads/d/one"];
  const source = 'test("pid", (t) => t.diagnostic(`${import.meta.filename} ${process.pid}`));';
  const files = Object.fromEntries(names.map((name) => [`${name}.test.mjs`, source]));
  const { notes = [] } = await runFiles(context, files, process.env, { sharesProcesses: true });
  const pids = names.map((name) =>
    notes
      .find((note) => note.includes(`/${name}.test.mjs `))
      ?.split(" ")
      .at(-1),
  );
  assert.deepEqual(
    pids.map((pid) => pids.indexOf(pid)),
    [0, 0, 2, 3, 3, 5],
  );
});

test("a file that ends a shared process fails the run", async (context) => {
  const files = { "a.test.mjs": 'test("one", () => process.exit(0));', "b.test.mjs": 'test("two", () => {});' };
  assert.equal((await runFiles(context, files, process.env, { sharesProcesses: true })).failed, 1);
});

test("reports the slowest tests, slowest first", async (context) => {
  const waiting = (/** @type {string} */ name, /** @type {number} */ milliseconds) =>
    `test("${name}", () => new Promise((resolve) => setTimeout(resolve, ${milliseconds})));`;
  const { slowest = [] } = await runFiles(context, {
    "a.test.mjs": [waiting("one", 1), waiting("two", 300), waiting("three", 150), waiting("four", 600)].join("\n"),
  });
  assert.deepEqual(
    slowest.map(({ title }) => title),
    ["a.test.mjs: four", "a.test.mjs: two", "a.test.mjs: three"],
  );
});

test("a failure is counted once, with its path and its error", async (context) => {
  const outcome = await runFiles(context, {
    "a.test.mjs":
      'describe("suite", () => { test("bad", () => { throw new Error("boom"); }); test("good", () => {}); });',
  });
  assert.deepEqual([outcome.passed, outcome.failed], [1, 1]);
  assert.match(outcome.failures[0]?.title ?? "", /a\.test\.mjs: suite > bad$/);
  assert.match(outcome.failures[0]?.text ?? "", /boom/);
});

test("marks a violation as final; property tests use the run's seed", async (context) => {
  const violation = new URL("../../test/support/violation.ts", import.meta.url).href;
  const outcome = await runFiles(
    context,
    {
      "a.test.mjs": `import { Violation } from "${violation}"; test("lost", () => { throw new Violation("a write"); });`,
      "b.test.mjs": `import fc from "${import.meta.resolve("fast-check")}";
        test("seed", (t) => t.diagnostic(String(fc.readConfigureGlobal().seed)));`,
    },
    { ...process.env, TEST_SEED: "77" },
  );
  assert.deepEqual(
    outcome.failures.map(({ isFinal, title }) => [isFinal, title]),
    [[true, "a.test.mjs: lost"]],
  );
  assert.deepEqual(outcome.notes, ["77"]);
});

test("a broken file, a broken hook and a file that exits are failures", async (context) => {
  const crash = await runFiles(context, {
    "a.test.mjs": 'throw new Error("broken at import");',
    "b.test.mjs": 'test("good", () => {});',
  });
  assert.deepEqual([crash.passed, crash.failed], [1, 1]);
  assert.match(crash.failures[0]?.text ?? "", /broken at import/);
  const hook = await runFiles(context, {
    "a.test.mjs": 'describe("s", () => { before(() => { throw new Error("hook"); }); test("t", () => {}); });',
  });
  assert.ok(hook.failed >= 1 && hook.passed === 0, JSON.stringify(hook));
  const exit = await runFiles(context, { "a.test.mjs": 'test("t", () => { process.exit(3); });' });
  assert.ok(exit.failed >= 1, JSON.stringify(exit));
});

test("fails if no test runs or the runner cannot start", async (context) => {
  const none = await runFiles(context, { "a.test.mjs": 'describe("empty", () => {});' });
  assert.equal(none.failed, 1, JSON.stringify(none));
  const options = {
    root: temporaryFolder(context),
    files: ["a.test.mjs"],
    concurrency: 1,
    timeoutSeconds: 60,
    env: process.env,
  };
  const broken = await runNodeTests({ node: join(options.root, "no-node"), ...options, onProgress: () => {} });
  assert.deepEqual([broken.passed, broken.failed], [0, 1]);
});

test("a skipped test fails with CI=true or in a strict phase, and is only counted otherwise", async (context) => {
  const files = { "a.test.mjs": 'test("one", () => {}); test.skip("two", () => {});' };
  const skipped = await runFiles(context, files, { ...process.env, CI: "" });
  assert.deepEqual([skipped.passed, skipped.failed, skipped.skipped], [1, 0, 1]);
  const inCi = await runFiles(context, files, { ...process.env, CI: "true" });
  assert.deepEqual([inCi.passed, inCi.failed, inCi.skipped], [1, 1, 0]);
  const strict = await runFiles(context, files, { ...process.env, CI: "" }, { isStrict: true });
  assert.deepEqual([strict.passed, strict.failed, strict.skipped], [1, 1, 0]);
});

test("reports each file once, also if it fails or cannot be loaded", async (context) => {
  const files = {
    "a.test.mjs": 'test("one", () => {}); test("two", () => {});',
    "b.test.mjs": 'test("bad", () => { throw new Error("boom"); });',
    "c.test.mjs": 'throw new Error("broken at import");',
  };
  /** @type {import("./node-tests.mjs").FileResult[]} */
  const results = [];
  await runFiles(context, files, process.env, { onFile: results.push.bind(results) });
  assert.deepEqual(results.map(({ file, passed, milliseconds }) => `${file} ${passed} ${typeof milliseconds}`).sort(), [
    "a.test.mjs true number",
    "b.test.mjs false number",
    "c.test.mjs false number",
  ]);
});

test("keeps the diagnostics of tests, but not those of the runner", async (context) => {
  const outcome = await runFiles(context, {
    "a.test.mjs": 'test("one", (t) => { t.diagnostic("SEED=7"); });',
  });
  assert.deepEqual(outcome.notes, ["SEED=7"]);
});
