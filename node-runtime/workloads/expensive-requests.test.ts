/** A sample of the generated requests. The system part `overload` sends more, at their full size. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { configure, findFault, listCases, send, systems } from "../../test/overload/systems.ts";
import { Random, testSeed } from "../../test/support/random.ts";
import { startTestNode } from "../node/testing/in-process-node.ts";

/** Larger bodies are parsed in another thread, where this test could not count the work. */
const maxBytes = 120_000;
const casesPerOperation = 8;
/** One for each element of the longest list that a schema allows. */
const maxIssues = 200;

for (const system of systems) {
  test(`${system}: no request causes an internal error, a large error response or unbounded validation`, async (t) => {
    const { url } = await startTestNode(t, await configure(t, system));
    let issues = 0;
    z.config({ customError: () => void (issues += 1) });
    t.after(() => z.config({ customError: undefined }));
    const statuses = new Set<number>();
    for (const cases of await listCases(system, url, new Random(testSeed))) {
      const longLists = cases.filter(({ name }) => /empty objects in (types|events|ids|layers|documents)$/.test(name));
      for (const { name, build, maxBytes: limit } of [...cases.slice(0, casesPerOperation), ...longLists]) {
        issues = 0;
        const response = await send(url, build(Math.min(maxBytes, limit)));
        assert.equal(findFault(response), undefined, name);
        assert.ok(issues <= maxIssues, `${name}: ${issues} validation errors were collected`);
        statuses.add(response.status);
      }
    }
    assert.ok(statuses.has(200) && statuses.has(400) && !statuses.has(0), [...statuses].join());
  });
}
