/**
 * A live cluster with the kit's own rules in a real Prometheus, and a reader of runbooks beside it: an alert is made to
 * fire, its page is followed, and the alert has to end.
 */
import assert from "node:assert/strict";
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { alertInputOf, alertRules, rulesYaml, type RuleGroup } from "@quorumkit/alerts";
import { attempt } from "../support/command.ts";
import { type ObservedCluster, type ObservedOptions, startObservedCluster } from "../support/observed-cluster.ts";
import { nodeEnvironment } from "../support/running-cluster.ts";
import { commandPath } from "../support/runtime.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { type Block, placeOf, readPage } from "./page.ts";

/** How long an alert has to hold, and how far back rules look, instead of minutes and days. */
const hold = "3s";
const window = "20s";
const limit = 60_000;
const adminToken = "k3vR8xQm2LpT7wZs";

/** What makes an alert fire, and what its page leaves to a person. */
export interface Situation {
  alert: string;
  /** Labels that the alert has to have, its severity for example. */
  labels?: Readonly<Record<string, string>>;
  cause: () => unknown;
  /** Node whose API and host the commands are for. Default: node-1. */
  at?: string;
  /** What stands for what in the commands: names of the page, and those of here. */
  names?: Readonly<Record<string, string>>;
  /** Commands that are for another case than this one: what each of them has. */
  notHere?: readonly string[];
  /** The cause goes on: what the next page says ends this alert too. */
  stays?: boolean;
  /** What the page says in words, and how it is done here; in the order of the page, between its commands. */
  actions?: Readonly<Record<string, () => unknown>>;
}

/** A command that finds what it looks for may end with these. */
const findings: ReadonlySet<number> = new Set([0, 1, 78]);

export class Place {
  readonly observed: ObservedCluster;
  /** Headers of an admin. */
  readonly admin = { authorization: `Bearer ${adminToken}` };
  readonly #test: TestContext;
  /** Alerts whose cause goes on, and when their first command was typed. */
  readonly #open: { situation: Situation; begin: number }[] = [];

  private constructor(test: TestContext, observed: ObservedCluster) {
    this.#test = test;
    this.observed = observed;
  }

  static async start(test: TestContext, { nodes = {}, ...options }: ObservedOptions = {}): Promise<Place> {
    const observed = await startObservedCluster(test, {
      load: false,
      ...options,
      nodes: { ...nodes, security: { admin_token: adminToken, ...nodes["security"] } },
      rules: (spec) => rulesYaml(alertRules(alertInputOf(spec)).map(soon)),
    });
    return new Place(test, observed);
  }

  /** Has the alert fire, follows its page, and waits until it has ended. */
  async follow(situation: Situation): Promise<void> {
    const { alert, cause, notHere = [], stays = false, actions = {} } = situation;
    await this.#test.test(alert, async (t) => {
      const page = await readPage(alert);
      await cause();
      await until(`${alert} fires`, limit, async () => (await this.#fires(situation)) || undefined);
      const begin = performance.now();
      const steps = [
        ...page.blocks
          .filter(({ text }) => !notHere.some((words) => text.includes(words)))
          .map((block) => ({ at: block.at, take: () => this.take(block, situation) })),
        ...Object.entries(actions).map(([words, take]) => ({ at: placeOf(words, page.text), take })),
      ];
      assert.ok(
        steps.every(({ at }) => at >= 0),
        `${alert}.md doesn't say one of ${Object.keys(actions).join("; ")}`,
      );
      for (const { take } of steps.sort((left, right) => left.at - right.at)) await take();
      this.#open.push({ situation, begin });
      if (!stays) await this.#ends(t);
    });
  }

  async #ends(t: TestContext): Promise<void> {
    for (const { situation, begin } of this.#open.splice(0)) {
      const { alert } = situation;
      await until(`${alert} has ended`, limit, async () => !(await this.#fires(situation)) || undefined);
      t.diagnostic(`| ${alert} | ${((performance.now() - begin) / 1000).toFixed(0)} s |`);
    }
  }

  async #fires({ alert, labels = {} }: Situation): Promise<boolean> {
    const wanted = Object.entries({ alertname: alert, ...labels });
    const alerts = await this.observed.prometheus.alerts();
    return alerts.some(
      (each) => each.state === "firing" && wanted.every(([label, value]) => each.labels[label] === value),
    );
  }

  /** Runs the commands or queries of a block. */
  take(block: Block, situation: Pick<Situation, "alert" | "at" | "names">): Promise<void> {
    return block.language === "promql" ? this.#query(block.text) : this.#run(block, situation);
  }

  /** Each query of a block has to be one that Prometheus takes. */
  async #query(block: string): Promise<void> {
    const { prometheus, clusterName, system } = this.observed;
    for (const line of block.trim().split("\n")) {
      await prometheus.query(line.replaceAll("CLUSTER", clusterName).replaceAll("PREFIX", system));
    }
  }

  async #run(
    { section, text }: Block,
    { alert, at = "node-1", names = {} }: Pick<Situation, "alert" | "at" | "names">,
  ): Promise<void> {
    const { cluster } = this.observed;
    const { url, file } = cluster.place(at);
    const [{ text: preparation } = { text: "" }] = (await readPage("README")).blocks;
    let commands = text.replaceAll("orders-", "node-");
    for (const [name, meant] of Object.entries(names)) commands = commands.replaceAll(name, meant);
    using folder = temporaryFolder();
    await symlink(file, join(folder.path, "node.yaml"));
    const script = `${preparation}\nNODE=${url}\nTOKEN=${adminToken}\n${commands}`;
    const strict = section === "Diagnosis" ? [] : ["-e"];
    const options = { cwd: folder.path, env: { ...nodeEnvironment(), PATH: commandPath() } };
    const { code, stdout, stderr } = await attempt("bash", [...strict, "-c", script], options);
    const worked = section === "Diagnosis" ? findings.has(code) : code === 0;
    assert.ok(
      worked && !/command not found|parse error|unknown option/.test(stderr),
      `${alert}.md: ${code}\n${commands}\n${stdout}${stderr}`,
    );
    assert.doesNotMatch(stdout, /"type":\s*"urn:quorumkit:problem/, `${alert}.md:\n${commands}`);
  }
}

function soon({ name, rules }: RuleGroup): RuleGroup {
  return {
    name,
    rules: rules.map((rule) => ({
      ...rule,
      expression: rule.expression
        .replaceAll(/\[\d+[mhd]\]/g, `[${window}]`)
        .replaceAll(/offset \d+[mhd]/g, `offset ${window}`),
      ...("for" in rule ? { for: hold } : {}),
      ...("keepFiringFor" in rule ? { keepFiringFor: hold } : {}),
    })),
  };
}
