/** The status page of a real grape node in a real browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { openPage, startBrowser } from "./browser.ts";

test("lists collections, and shows search results as text", async (t) => {
  const setup = await createNodeSetup({ system: "grape" });
  const node = await spawnNode(setup);
  const browser = await startBrowser();
  t.after(async () => {
    await browser.close();
    node.process.kill();
    await node.ended;
    await setup.remove();
  });
  const contents = ["Raft elects a <b>leader</b>", "etcd compacts its history", "Pulumi previews a change"];
  const documents = contents.map((content, at) => ({ id: `doc-${at}`, content, metadata: { page: at } }));
  await new VectorClient(setup.url).post("documents/batch", { documents });
  const { page, problems } = await openPage(browser, setup.url);
  await page.locator("#vector-totals", { hasText: "3 documents" }).waitFor();
  await page.getByLabel("Search text").fill("leader");
  await page.keyboard.press("Enter");
  await page.locator("#search-results tbody").waitFor();
  const [id, , content] = await page.locator("#search-results td").allInnerTexts();
  assert.deepEqual([id, content], ["doc-0", contents[0]]);
  assert.deepEqual(problems, []);
});
