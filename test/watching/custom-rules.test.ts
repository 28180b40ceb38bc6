/** Custom alert rules in a real Prometheus and Alertmanager, and their validation compared with promtool. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { rulesYaml } from "@quorumkit/alerts";
import fc from "fast-check";
import { checkPromql } from "../../alerts/custom/promql-check.ts";
import { checkTemplate } from "../../alerts/custom/template-check.ts";
import {
  invalidExpressions,
  invalidTemplates,
  validExpressions,
  validTemplates,
} from "../../alerts/custom/testing/samples.ts";
import { prometheusConfig } from "../../components/services/prometheus/config.ts";
import { planCompose } from "../../components/targets/compose/spec.ts";
import { tryRun } from "../support/command.ts";
import { startAlertmanager, startPrometheus } from "../support/prometheus.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { startWebhook } from "../support/webhook.ts";

const ruleFile = "rules/orders.yaml";

test("a custom rule reaches the receiver of its severity, and a changed rule needs only a reload", async (t) => {
  const onCall = await startWebhook();
  const log = await startWebhook();
  t.after(() => Promise.all([onCall.stop(), log.stop()]));
  const receivers = [
    { name: "on-call", url: onCall.url, severities: ["critical"] },
    { name: "log", url: log.url, severities: ["info"] },
  ];
  const plan = (rules: readonly object[]) =>
    planCompose({
      name: "orders",
      system: "coordinator",
      members: 3,
      observability: { alerts: { rules }, alertmanager: { groupWait: "0s", groupInterval: "1s", receivers } },
    });
  const planFile = (rules: readonly object[], service: string, file: string) => {
    const { value, errors } = plan(rules);
    const planned = value?.services.services.find(({ name }) => name === service);
    const content = planned?.files.flatMap(({ files }) => files).find(({ name }) => name === file)?.content;
    assert.ok(planned !== undefined && content !== undefined && "text" in content, JSON.stringify(errors));
    return { text: content.text, checksum: planned.checksum };
  };
  const text = 'yes: "$HOME" # \\ ü\n- second line';
  const rule = {
    alert: "Scraped",
    expr: 'up{job="self"} * 0.25 > 0',
    for: "2s",
    severity: "critical",
    labels: { team_name: "no", source: "{{ $labels.job | toUpper }}" },
    annotations: { summary: '{{ $value | humanizePercentage }} {{ "{{" }}', description: text },
    runbookUrl: "https://wiki.example.com/scraped?a=b",
  };
  // Both series get the same labels, which fails only during evaluation.
  const failing = { alert: "Failing", expr: '{__name__=~"up|scrape_samples_scraped"}' };
  const before = planFile([failing, rule], "prometheus", ruleFile);
  const alertmanager = await startAlertmanager(t, planFile([], "alertmanager", "alertmanager.yml").text);
  const prometheus = await startPrometheus(
    t,
    ({ address, directory }) =>
      prometheusConfig({
        scrapeInterval: "1s",
        jobs: [{ name: "self", targets: [{ address, labels: { instance: "self" } }] }],
        ruleFiles: [`${directory}/rules/*.yaml`],
        alertmanagers: [alertmanager.address],
      }),
    { [ruleFile]: before.text },
    // An alert that fires before Prometheus has discovered Alertmanager is otherwise resent only after a minute.
    ["--rules.alert.resend-delay=1s"],
  );
  const received = (webhook: typeof log, name: string) =>
    until(`${name} is posted`, 90_000, () =>
      Promise.resolve(webhook.alerts.find(({ labels }) => labels["alertname"] === name)),
    );

  const { labels, annotations } = await received(onCall, "Scraped");
  assert.deepEqual(labels, {
    alertname: "Scraped",
    severity: "critical",
    system: "coordinator",
    cluster: "orders",
    job: "self",
    instance: "self",
    team_name: "no",
    source: "SELF",
  });
  assert.deepEqual(annotations, { summary: "25% {{", description: text, runbook_url: rule.runbookUrl });
  const unhealthy = (await prometheus.rules()).filter(({ health }) => health === "err");
  assert.deepEqual(
    unhealthy.map(({ name }) => name),
    ["Failing"],
  );

  const after = planFile([{ alert: "Noted", expr: "vector(1)", severity: "info" }], "prometheus", ruleFile);
  assert.equal(after.checksum, before.checksum, "the container is not replaced");
  await writeFile(join(prometheus.directory, ruleFile), after.text);
  await prometheus.reload();
  await received(log, "Noted");
  assert.ok(log.alerts.every((alert) => alert.labels["alertname"] !== "Scraped"));

  const { errors } = plan([rule, { alert: "NodeDown", expr: "rate(up)" }]);
  assert.deepEqual(
    errors.map(({ path }) => path),
    ["observability.alerts.rules[1].alert", "observability.alerts.rules[1].expr"],
  );
});

/** Returns the samples and random edits of them, as far as `check` accepts them. */
function acceptedVariants(samples: readonly string[], check: (text: string) => void): string[] {
  const split = samples.map((sample): string[] => sample.match(/\w+|[^]/g) ?? []);
  const edit = fc.tuple(fc.nat(), fc.nat(3), fc.array(fc.constantFrom(...new Set(split.flat())), { maxLength: 2 }));
  const variant = fc
    .tuple(fc.constantFrom(...split), fc.array(edit, { minLength: 1, maxLength: 2 }))
    .map(([tokens, edits]) =>
      edits.reduce((all, [at, count, added]) => all.toSpliced(at % (all.length + 1), count, ...added), tokens).join(""),
    );
  const variants = fc.sample(variant, { numRuns: 30_000, seed: Number(process.env["TEST_SEED"] ?? 1) });
  return [...new Set([...samples, ...variants])].filter((text) => {
    try {
      check(text);
      return true;
    } catch (error) {
      assert.ok(error instanceof SyntaxError, text);
      return false;
    }
  });
}

test("promtool accepts every expression and template that the validation accepts", async (t) => {
  const expressions = acceptedVariants([...validExpressions, ...invalidExpressions.map(([text]) => text)], checkPromql);
  const templates = acceptedVariants([...validTemplates, ...invalidTemplates.map(([text]) => text)], checkTemplate);
  t.diagnostic(`${expressions.length} expressions and ${templates.length} templates`);
  assert.ok(expressions.length > 500 && templates.length > 500);
  const rules = [
    ...expressions.map((expression) => ({ expression, annotations: {} })),
    ...templates.map((summary) => ({ expression: "up", annotations: { summary } })),
  ].map((rule, index) => ({ alert: `Rule${index}`, labels: {}, ...rule }));
  const file = join(folderFor(t), "rules.yaml");
  await writeFile(file, rulesYaml([{ name: "variants", rules }]));
  const { code, stdout, stderr } = await tryRun("promtool", ["check", "rules", file]);
  const rejected = [...stderr.matchAll(/"Rule(\d+)": (.*)/g)].map(([, index, reason]) => [
    rules[Number(index)],
    reason,
  ]);
  assert.deepEqual(rejected, []);
  assert.equal(code, 0, `${stdout}${stderr}`);
});
