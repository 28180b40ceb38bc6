/** Checks Alertmanager configs with the real amtool: valid for any receivers, and routed as the spec defines. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { before, describe, test } from "node:test";
import { clusterSpecSchema, readClusterSpec, schemaAt, type ClusterSpec } from "@quorumkit/schema";
import fc from "fast-check";
import { alertmanagerConfig, builtInReceivers } from "../../components/services/alertmanager.ts";
import { arbitraryFor } from "../../schema/testing/arbitrary.ts";
import { tryRun, run } from "../support/command.ts";
import { startAlertmanager } from "../support/prometheus.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

before(() => ensureDebianPackages(["prometheus-alertmanager"]));

/** Builds a spec from an `alertmanager` section in file notation. Undefined if validation rejects it. */
function createSpec(alertmanager: unknown): ClusterSpec | undefined {
  return readClusterSpec({ name: "orders", system: "coordinator", members: 3, observability: { alertmanager } }).value;
}

const name = fc.stringMatching(/^[a-z0-9](?:[a-z0-9-]{0,10}[a-z0-9])?$/);
const url = fc.webUrl({ withQueryParameters: true, withFragments: false });
const severities = fc.subarray(["critical", "warning", "info"], { minLength: 1 });
const receiver = fc.oneof(
  fc.record({ name, severities, type: fc.constant("webhook"), url, send_resolved: fc.boolean() }),
  fc.record(
    { name, severities, type: fc.constant("slack"), url, channel: fc.stringMatching(/^[#@][a-z-]{1,10}$/) },
    { requiredKeys: ["name", "type", "url"] },
  ),
  fc.record({ name, severities, type: fc.constant("pagerduty"), key: fc.stringMatching(/^[!-~]{1,32}$/) }),
);

test("amtool accepts the config of any spec", async () => {
  const section = schemaAt(clusterSpecSchema, ["observability", "alertmanager"]);
  assert.ok(section);
  const specs = fc
    .record({
      drawn: arbitraryFor(section) as fc.Arbitrary<Record<string, unknown>>,
      receivers: fc.uniqueArray(receiver, { maxLength: 5, selector: (one) => one.name }),
      watchdog: fc.option(url, { nil: undefined }),
    })
    .map(({ drawn, receivers, watchdog }) => {
      const rest = Object.entries(drawn).filter(([option]) => option !== "watchdog_url");
      const own = { receivers, ...(watchdog === undefined ? {} : { watchdog_url: watchdog }) };
      return createSpec({ ...Object.fromEntries(rest), ...own });
    })
    .filter((spec) => spec !== undefined);
  using folder = temporaryFolder();
  const files = fc.sample(specs, 60).map((spec, index) => {
    const file = join(folder.path, `${index}.yaml`);
    writeFileSync(file, alertmanagerConfig(spec).text);
    return file;
  });
  const { code, stdout, stderr } = await tryRun("amtool", ["check-config", ...files]);
  assert.equal(code, 0, `${stdout}${stderr}`);
  assert.equal(stdout.match(/SUCCESS/g)?.length, files.length);
});

describe("amtool config routes test", () => {
  const spec = createSpec({
    receivers: [
      { name: "on-call", type: "pagerduty", key: "k".repeat(32), severities: ["critical"] },
      { name: "team", type: "slack", url: "https://hooks.slack.com/services/a", severities: ["critical", "warning"] },
      { name: "log", url: "https://example.com/log", severities: ["info"] },
    ],
    watchdog_url: "https://switch.example.com/ping",
  });
  assert.ok(spec);
  const { text } = alertmanagerConfig(spec);

  for (const [labels, receivers] of [
    [{ alertname: "QuorumLost", severity: "critical" }, "on-call,team"],
    [{ alertname: "DiskSpace", severity: "warning" }, "team"],
    [{ alertname: "MaintenanceForgotten", severity: "info" }, "log"],
    [{ alertname: "Watchdog", severity: "none" }, builtInReceivers.watchdog],
    [{ alertname: "Other", severity: "unheard-of" }, builtInReceivers.discard],
  ] as const) {
    test(`sends ${labels.alertname} (${labels.severity}) to ${receivers}`, async () => {
      using folder = temporaryFolder();
      const file = join(folder.path, "alertmanager.yml");
      writeFileSync(file, text);
      const pairs = Object.entries({ ...labels, cluster: "orders" }).map(([label, value]) => `${label}=${value}`);
      const response = await run("amtool", ["config", "routes", "test", `--config.file=${file}`, ...pairs]);
      assert.equal(response.trim(), receivers);
    });
  }
});

test("slack-channel-braces: Alertmanager sends Slack the channel name verbatim", async (t) => {
  const channel = `#ops {{ .Name }} {{{ "50%" O'Brien`;
  let posted: { channel: string } | undefined;
  const slack = createServer((request, response) => {
    void json(request).then((body) => {
      posted = body as typeof posted;
      response.end("ok");
    });
  }).listen(0, "127.0.0.1");
  t.after(() => slack.close());
  await once(slack, "listening");
  const url = `http://127.0.0.1:${(slack.address() as AddressInfo).port}/`;
  const spec = createSpec({ group_wait: "0s", receivers: [{ name: "team", type: "slack", url, channel }] });
  assert.ok(spec);
  const { address } = await startAlertmanager(t, alertmanagerConfig(spec).text);
  await fetch(`http://${address}/api/v2/alerts`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify([{ labels: { alertname: "QuorumLost", severity: "critical" } }]),
  });
  assert.equal(await until("a message in Slack", 90_000, () => Promise.resolve(posted?.channel)), channel);
});
