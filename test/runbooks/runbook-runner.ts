/**
 * A live cluster with the kit's rules in a real Prometheus, and a runbook runner: a test triggers an alert, follows its
 * runbook, and expects the alert to resolve.
 */
import assert from "node:assert/strict";
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { alertInputOf, alertRules, rulesYaml, type RuleGroup } from "@quorumkit/alerts";
import { tryRun } from "../support/command.ts";
import { type ObservedCluster, type ObservedOptions, startObservedCluster } from "../support/observed-cluster.ts";
import { nodeEnvironment } from "../support/running-cluster.ts";
import { commandPath } from "../support/runtime.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { type Block, findPhrase, readPage } from "./page.ts";

/** Replace the rules' `for` durations and range windows, which are minutes and days. */
const holdDuration = "3s";
const window = "20s";
/** Three restarts must fit into it, even on a busy host. */
const restartWindow = "90s";
const limit = 180_000;
const adminToken = "k3vR8xQm2LpT7wZs";

/** How to trigger an alert, and the manual steps of its runbook. */
export interface AlertScenario {
  alert: string;
  /** Labels that the alert must have, such as its severity. */
  labels?: Readonly<Record<string, string>>;
  cause: () => unknown;
  /** The node whose API and host the commands target. Default: node-1. */
  at?: string;
  /** Substitutions in the commands: from the runbook's names to the test's names. */
  names?: Readonly<Record<string, string>>;
  /** Substrings that identify commands for other cases, which are skipped. */
  notHere?: readonly string[];
  /** The cause persists: the next runbook also resolves this alert. */
  stays?: boolean;
  /** The runbook's prose steps, by phrase, with their implementations. They run in page order between the commands. */
  actions?: Readonly<Record<string, () => unknown>>;
}

/** Exit codes that a diagnosis command may return if it finds a problem. */
const diagnosisExitCodes: ReadonlySet<number> = new Set([0, 1, 78]);

export class RunbookRunner {
  readonly observed: ObservedCluster;
  readonly admin = { authorization: `Bearer ${adminToken}` };
  readonly #test: TestContext;
  /** Unresolved alerts, and when their first command ran. */
  readonly #open: { situation: AlertScenario; begin: number }[] = [];

  private constructor(test: TestContext, observed: ObservedCluster) {
    this.#test = test;
    this.observed = observed;
  }

  static async start(test: TestContext, { nodes = {}, ...options }: ObservedOptions = {}): Promise<RunbookRunner> {
    const observed = await startObservedCluster(test, {
      load: false,
      ...options,
      nodes: { ...nodes, security: { admin_token: adminToken, ...nodes["security"] } },
      rules: (spec) => rulesYaml(alertRules(alertInputOf(spec)).map(shortenDurations)),
    });
    return new RunbookRunner(test, observed);
  }

  /** Triggers the alert, follows its runbook, and waits until it resolves. */
  async follow(scenario: AlertScenario): Promise<void> {
    const { alert, cause, notHere = [], stays = false, actions = {} } = scenario;
    await this.#test.test(alert, async (t) => {
      const page = await readPage(alert);
      await cause();
      await until(`${alert} fires`, limit, async () => (await this.#isFiring(scenario)) || undefined);
      const begin = performance.now();
      const steps = [
        ...page.blocks
          .filter(({ text }) => !notHere.some((phrase) => text.includes(phrase)))
          .map((block) => ({ at: block.at, take: () => this.take(block, scenario) })),
        ...Object.entries(actions).map(([phrase, take]) => ({ at: findPhrase(phrase, page.text), take })),
      ];
      assert.ok(
        steps.every(({ at }) => at >= 0),
        `${alert}.md lacks one of these phrases: ${Object.keys(actions).join("; ")}`,
      );
      for (const { take } of steps.sort((left, right) => left.at - right.at)) await take();
      this.#open.push({ situation: scenario, begin });
      if (!stays) await this.#waitUntilResolved(t);
    });
  }

  async #waitUntilResolved(t: TestContext): Promise<void> {
    for (const { situation: scenario, begin } of this.#open.splice(0)) {
      const { alert } = scenario;
      await until(`${alert} has ended`, limit, async () => !(await this.#isFiring(scenario)) || undefined);
      t.diagnostic(`| ${alert} | ${((performance.now() - begin) / 1000).toFixed(0)} s |`);
    }
  }

  async #isFiring({ alert, labels = {} }: AlertScenario): Promise<boolean> {
    const wanted = Object.entries({ alertname: alert, ...labels });
    const alerts = await this.observed.prometheus.alerts();
    return alerts.some(
      (each) => each.state === "firing" && wanted.every(([label, value]) => each.labels[label] === value),
    );
  }

  /** Runs the commands or queries of a block. */
  take(block: Block, scenario: Pick<AlertScenario, "alert" | "at" | "names">): Promise<void> {
    return block.language === "promql" ? this.#query(block.text) : this.#run(block, scenario);
  }

  /** Prometheus must accept each query in a block. */
  async #query(block: string): Promise<void> {
    const { prometheus, clusterName, system } = this.observed;
    for (const line of block.trim().split("\n")) {
      await prometheus.query(line.replaceAll("CLUSTER", clusterName).replaceAll("PREFIX", system));
    }
  }

  async #run(
    { section, text }: Block,
    { alert, at = "node-1", names = {} }: Pick<AlertScenario, "alert" | "at" | "names">,
  ): Promise<void> {
    const { cluster } = this.observed;
    const { url, file } = cluster.setup(at);
    const [{ text: preparation } = { text: "" }] = (await readPage("README")).blocks;
    let commands = text.replaceAll("orders-", "node-");
    for (const [name, replacement] of Object.entries(names)) commands = commands.replaceAll(name, replacement);
    using folder = temporaryFolder();
    await symlink(file, join(folder.path, "node.yaml"));
    const script = `${preparation}\nNODE=${url}\nTOKEN=${adminToken}\n${commands}`;
    const strict = section === "Diagnosis" ? [] : ["-e"];
    const options = { cwd: folder.path, env: { ...nodeEnvironment(), PATH: commandPath() } };
    const { code, stdout, stderr } = await tryRun("bash", [...strict, "-c", script], options);
    const worked = section === "Diagnosis" ? diagnosisExitCodes.has(code) : code === 0;
    assert.ok(
      worked && !/command not found|parse error|unknown option/.test(stderr),
      `${alert}.md: ${code}\n${commands}\n${stdout}${stderr}`,
    );
    assert.doesNotMatch(stdout, /"type":\s*"urn:quorumkit:problem/, `${alert}.md:\n${commands}`);
  }
}

function shortenDurations({ name, rules }: RuleGroup): RuleGroup {
  return {
    name,
    rules: rules.map((rule) => ({
      ...rule,
      expression: rule.expression
        .replaceAll(/\[\d+[mhd]\]/g, `[${"alert" in rule && rule.alert === "NodeRestarting" ? restartWindow : window}]`)
        .replaceAll(/offset \d+[mhd]/g, `offset ${window}`),
      ...("for" in rule ? { for: holdDuration } : {}),
      ...("keepFiringFor" in rule ? { keepFiringFor: holdDuration } : {}),
    })),
  };
}
