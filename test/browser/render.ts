/** Takes the docs' screenshots of the status page, on a three-member cluster under load: `node test/browser/render.ts`. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ensureNeeds } from "../../toolchain/testing/needs.mjs";
import { run } from "../support/command.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { toCleanupScope } from "../support/temporary.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";
import { openPage, startBrowser } from "./browser.ts";
import { runTraffic } from "./traffic.ts";

const folder = join(import.meta.dirname, "../../docs/images");
const viewport = { width: 1440, height: 900 };

/** In ms. The charts are captured a full window after the warm-up, when they no longer include the start of the cluster. */
const warmUp = 60_000;
const chartWindow = 15 * 60_000;

/** Space around the cards in pixels. Less than the gap between two cards. */
const margin = 11;

await ensureDebianPackages(["chromium", "fonts-liberation", "pngquant"]);
Object.assign(process.env, await ensureNeeds(["etcd"]));
await using cleanup = new AsyncDisposableStack();
const scope = toCleanupScope(cleanup);
const cluster = await RunningCluster.start(scope, 3, { cluster: { name: "build-farm" } });
const leader = await cluster.leader();
const put = (path: string, body: object, method = "PUT") =>
  cluster.expectOk(leader, `/api/v1/${path}`, { method, body });
await put("task-types/test", { concurrency: 8 }, "PATCH");
await put("task-types/publish", { rate_limit: { limit: 300, period_seconds: 60 } }, "PATCH");
for (const type of ["build", "publish"]) await put(`task-types/${type}`, { dead_letter_queue: "triage" }, "PATCH");
await put("schedules/build/nightly", { cron: "0 3 * * *", time_zone: "Europe/Berlin" });
await put("schedules/test/smoke", { cron: "* * * * *" });
await using browser = await startBrowser();
const { page } = await openPage(browser, cluster.setup(leader).url, { colorScheme: "light", viewport });
const stop = new AbortController();
const traffic = runTraffic((path, body) => cluster.expectOk(leader, path, { method: "POST", body }), 18, stop.signal);
await Promise.race([delay(warmUp), traffic]);
await put("bulk-operations", { action: "delete", type: "package", statuses: ["completed"] }, "POST");
await page.getByRole("button", { name: "build", exact: true }).click();
await page.locator("#bulk-list .completed").waitFor();
await capture("status-page.png", "body", "#schedules");
await Promise.race([delay(chartWindow), traffic]);
await capture("status-page-cluster.png", "#node", "#cluster");
stop.abort();
await traffic.catch(() => undefined);

/** Captures the page from the top of one element to the bottom of another. The whole page is too tall for the docs. */
async function capture(name: string, from: string, to: string): Promise<void> {
  const [first, last] = await Promise.all([page.locator(from).boundingBox(), page.locator(to).boundingBox()]);
  if (first === null || last === null) throw new Error(`the page does not show ${from} and ${to}`);
  const y = Math.max(0, first.y - margin);
  const clip = { x: 0, y, width: viewport.width, height: last.y + last.height + margin - y };
  const path = join(folder, name);
  await page.screenshot({ path, fullPage: true, clip });
  await run("pngquant", ["--force", "--strip", "--output", path, path]);
}
