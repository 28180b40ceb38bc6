/** Takes the docs' screenshot of the status page, on a three-member cluster under load: `node test/browser/render.ts`. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ensureNeeds } from "../../toolchain/testing/needs.mjs";
import { run } from "../support/command.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { toCleanupScope } from "../support/temporary.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";
import { openPage, startBrowser } from "./browser.ts";
import { runTraffic } from "./traffic.ts";

const image = join(import.meta.dirname, "../../docs/images/status-page.png");

/** Long enough to fill half of the page's charts, in ms. */
const loadDuration = 5 * 60_000;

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
await put("schedules/build/nightly", { cron: "0 3 * * *", time_zone: "Europe/Berlin" });
await put("schedules/test/smoke", { cron: "* * * * *" });
await using browser = await startBrowser();
const { page } = await openPage(browser, cluster.setup(leader).url, { colorScheme: "light" });
const stop = new AbortController();
const traffic = runTraffic((path, body) => cluster.expectOk(leader, path, { method: "POST", body }), 14, stop.signal);
await Promise.race([delay(loadDuration), traffic]);
await page.screenshot({ path: image, fullPage: true });
stop.abort();
await traffic.catch(() => undefined);
await run("pngquant", ["--force", "--strip", "--output", image, image]);
