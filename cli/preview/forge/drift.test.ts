import assert from "node:assert/strict";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { startForge } from "../../../test/support/stand-ins/forge.ts";
import { openForge } from "./index.ts";

for (const name of ["github", "gitlab"] as const) {
  test(`${name}: keeps one drift issue, and closes it when the drift is resolved`, async (t) => {
    await using running = await startForge();
    const { forge } = running;
    const folder = folderFor(t);
    forge.issues.push({ id: 1, author: "ada", title: "<!-- quorumkit drift -->", text: "mine" });
    let run = 0;
    const report = async (text: string | undefined, scope = "shop") => {
      const env = running.job(name, folder, { nightly: true, run: ++run });
      const job = openForge(name, scope, { env, now: () => 0, wait: () => Promise.resolve() });
      const { written } = await job.reportDrift({ title: `Drift ${run}`, text });
      const own = forge.issues.filter(({ author }) => author !== "ada");
      return [written, ...own.map(({ title, text, closed }) => [title, text.split("\n").at(-3), closed === true])];
    };
    assert.deepEqual(await report(undefined), [true]);
    forge.faults.push({ call: /^POST .*issues$/, status: 500, saves: true });
    assert.deepEqual(await report("one"), [true, ["shop: Drift 2", "one", false]]);
    assert.deepEqual(await report("two"), [true, ["shop: Drift 3", "two", false]]);
    // The first attempt fails without any effect.
    forge.faults.push({ call: /^(PATCH|PUT) /, status: 500 });
    assert.deepEqual(await report(undefined), [true, ["shop: Drift 3", "two", true]]);
    assert.deepEqual(await report("new"), [true, ["shop: Drift 3", "two", true], ["shop: Drift 5", "new", false]]);
    // Another project has no drift, which must not close this project's issue.
    assert.deepEqual((await report(undefined, "billing")).at(-1), ["shop: Drift 5", "new", false]);
  });
}
