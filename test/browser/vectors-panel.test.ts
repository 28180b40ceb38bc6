/** The status page of a real grape node in a real browser. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { openPage, startBrowser } from "./browser.ts";
import { startNode } from "./node.ts";
import { assertInert, expectDetail, expectText, hostile, signIn, toShownJson, waitForPoll } from "./page-checks.ts";

let browser: Browser;
before(async () => {
  browser = await startBrowser();
});
after(() => browser.close());

test("pages, filters, searches and opens documents, and shows them as text", async () => {
  await using node = await startNode({ system: "grape" });
  const special = {
    id: `${hostile}/../?#%`,
    content: `leader ${hostile}\n${"long ".repeat(100)}`,
    metadata: { [hostile]: hostile },
  };
  const others = Array.from({ length: 11 }, (_, at) => ({
    id: `doc-${at + 10}`,
    content: "etcd",
    metadata: { page: at },
  }));
  await new VectorClient(node.url).post("documents/batch", { documents: [special, ...others] });
  const watched = await openPage(browser, node.url);
  const { page } = watched;
  await page.locator("#vector-totals", { hasText: "12 documents" }).waitFor();
  await page.getByRole("button", { name: special.id.slice(0, 20) }).click();
  await expectText(page, "#details-title", `Document ${special.id}`);
  await expectDetail(page, "Content", special.content);
  await expectDetail(page, "Metadata", toShownJson(special.metadata));
  await assertInert(watched);
  await page.keyboard.press("Escape");
  await assertInert(watched);

  // Neither a poll nor paging applies or wipes a filter that is half typed.
  const filter = page.getByLabel("Metadata filter");
  await filter.fill('{"page"');
  await waitForPoll(page);
  await page.locator("#document-next").click();
  await expectText(page, "#document-list td", "doc-20");
  assert.deepEqual(await page.locator("#document-list button").allTextContents(), ["doc-19", "doc-20"]);
  await filter.press("End");
  await filter.pressSequentially(": 3}\n");
  await expectText(page, "#document-list tbody", 'doc-13etcd{"page":3}');

  await page.getByLabel("Search text").fill("etcd");
  await page.keyboard.press("Enter");
  await expectText(page, "#search-results td", "doc-13");
  assert.equal(await page.locator("#documents tbody tr").count(), 1);
  await filter.fill(hostile);
  await page.keyboard.press("Enter");
  await expectText(page, "#search-results", "The filter must be JSON.");
  await filter.fill("");
  await page.getByLabel("Search text").fill("leader");
  await page.keyboard.press("Enter");
  await expectText(page, "#search-results td", `${special.content.slice(0, 200)}…`);
  await assertInert(watched);
  await page.context().close();
});

test("shows a tenant only its own documents", async () => {
  const admin = "admin-token-4f1d0c7be2a95836";
  const key = "tenant-key-b8e3715fa0c4d962";
  const tenant = { key, name: "acme", permissions: ["data:read"], filter: { tenant: "acme" } };
  await using node = await startNode({
    system: "grape",
    security: { auth: { enabled: true }, admin_token: admin, api_keys: [tenant] },
  });
  const documents = ["acme", "other"].map((name) => ({ id: name, content: "text", metadata: { tenant: name } }));
  await new VectorClient(node.url, admin).post("documents/batch", { documents });
  const { page } = await openPage(browser, node.url);
  await signIn(page, key);
  await expectText(page, "#document-list tbody", 'acmetext{"tenant":"acme"}');
  await page.getByLabel("Search text").fill("text");
  await page.keyboard.press("Enter");
  await expectText(
    page,
    "#search-results",
    "this request requires the permission search:execute, which acme does not have",
  );
  assert.equal(await page.locator("#config").isVisible(), false);
  await page.context().close();
});
