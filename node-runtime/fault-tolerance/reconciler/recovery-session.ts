/** Looks, concludes, decides, does and writes down: what `recover` is made of. */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration } from "@quorumkit/schema";
import { nameFinding } from "./diagnosis/conditions.ts";
import { diagnose, type Diagnosis, type Finding, type Memory, noMemory } from "./diagnosis/diagnosis.ts";
import { askAny, DeedError, freeEngineSpace, moveLeadership } from "./actions/cluster-calls.ts";
import { isSupervised, type LocalNode, replaceLocalData, startLocal, stopLocal } from "./actions/local-node.ts";
import { eventOf, journalPath, readJournal, type RecoveryEvent, writeJournal } from "./journal.ts";
import { answering, type ClusterFacts } from "./state/cluster-facts.ts";
import { lookAtCluster } from "./state/gather.ts";
import { planRecovery, type Attempt, type Deed, type Limits, type Step } from "./plan/recovery.ts";

/** What became of a step. */
export interface Outcome {
  readonly step: Step;
  /** Null where nothing was tried. */
  readonly done: { readonly ok: boolean; readonly detail: string } | null;
}

export interface Result {
  readonly facts: ClusterFacts;
  readonly outcomes: readonly Outcome[];
  /** Symptoms that were not there long enough to count. */
  readonly pending: Diagnosis["pending"];
}

interface SessionOptions extends LocalNode {
  /** Undefined: found out. */
  supervised?: boolean | undefined;
}

/** Between two looks while something may be about to pass. */
const lookAgainMilliseconds = 1_500;
/** After this time what is not found yet is left to the next look. */
const settleMilliseconds = 30_000;

export class RecoverySession {
  readonly #options: SessionOptions;
  #memory: Memory = noMemory;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  /**
   * One look, or as many as it takes to tell what lasts from what passes.
   * @param act whether the step that is due is done
   */
  async look({ act, signal }: { act: boolean; signal?: AbortSignal }): Promise<Result> {
    const { facts, findings, pending } = await this.#settle(signal);
    const steps = planRecovery({
      findings,
      facts,
      limits: await this.#limits(),
      attempts: await this.#attempts(findings),
    });
    await this.#writeDown(facts, findings).catch((error: unknown) => {
      // What is found matters more than that it is remembered.
      this.#options.tell(
        `the journal of recovery can't be written: ${error instanceof Error ? error.message : String(error)}`,
      );
    });
    const outcomes: Outcome[] = [];
    for (const step of steps) {
      outcomes.push({ step, done: act && step.deed !== null ? await this.#do(step, step.deed) : null });
    }
    return { facts, outcomes, pending };
  }

  /** A single look, for the daemon, which remembers the one before. */
  async #settle(signal: AbortSignal | undefined) {
    const { asker, config, files, now } = this.#options;
    const begin = now();
    for (;;) {
      const facts = await lookAtCluster({ asker, config, files, now });
      const { findings, pending, memory } = diagnose(facts, this.#memory);
      this.#memory = memory;
      if (pending.length === 0 || now() - begin > settleMilliseconds || signal?.aborted === true) {
        return { facts, findings, pending };
      }
      await delay(lookAgainMilliseconds, undefined, signal === undefined ? {} : { signal }).catch(() => undefined);
    }
  }

  async #limits(): Promise<Limits> {
    const { recovery } = this.#options.config;
    return {
      autoRestart: recovery.autoRestart,
      maxRestartAttempts: recovery.maxRestartAttempts,
      restartCooldown: parseDuration(recovery.restartCooldown),
      backupBeforeRecovery: recovery.backupBeforeRecovery,
      supervised: this.#options.supervised ?? (await isSupervised()),
    };
  }

  /** Those of trouble that is still there: what was well in between counts from the beginning again, after a cooldown. */
  async #attempts(findings: readonly Finding[]) {
    const { config } = this.#options;
    const { attempts } = await readJournal(journalPath(config));
    const troubled = new Set(findings.map(({ node }) => node));
    return attempts.filter(
      (attempt) => this.#isRecent(attempt) || (attempt.node === "*" ? findings.length > 0 : troubled.has(attempt.node)),
    );
  }

  #isRecent({ at }: Attempt): boolean {
    const { config, now } = this.#options;
    return now() - at < parseDuration(config.recovery.restartCooldown);
  }

  async #do(step: Step, deed: Deed): Promise<NonNullable<Outcome["done"]>> {
    const { config, now, tell, asker } = this.#options;
    await this.#noteAttempt(deed);
    tell(`${nameFinding(step.finding)}: ${step.reason}`);
    let done: NonNullable<Outcome["done"]>;
    try {
      switch (deed.kind) {
        case "restart-node":
          await stopLocal(this.#options, true);
          await startLocal(this.#options, "waiting");
          break;
        case "replace-data":
          await replaceLocalData(this.#options);
          break;
        case "move-leadership":
          await moveLeadership(asker, deed.to);
          break;
        case "free-space":
          await freeEngineSpace(config, tell);
      }
      done = { ok: true, detail: step.reason };
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      done = { ok: false, detail: error.message };
    }
    const outcome = done.ok ? "succeeded" : "failed";
    await this.#send([eventOf(step.finding, { action: deed.kind, outcome, detail: done.detail, at: now() })]);
    return done;
  }

  async #noteAttempt(deed: Deed): Promise<void> {
    const { config, now } = this.#options;
    const path = journalPath(config);
    const journal = await readJournal(path);
    const node = "node" in deed ? deed.node : "*";
    // Old ones no longer count for any limit.
    const kept = journal.attempts.slice(-200);
    await writeJournal(path, { ...journal, attempts: [...kept, { node, kind: deed.kind, at: now() }] });
  }

  /** New findings, and those that are over, go into the event log once. */
  async #writeDown(facts: ClusterFacts, findings: readonly Finding[]): Promise<void> {
    const { config } = this.#options;
    const path = journalPath(config);
    const journal = await readJournal(path);
    const same = (left: { condition: string; node: string | null }, right: typeof left): boolean =>
      left.condition === right.condition && left.node === right.node;
    const fresh = findings.filter((finding) => !journal.open.some((known) => same(known, finding)));
    const over = journal.open.filter((known) => !findings.some((finding) => same(known, finding)));
    const well = new Set(over.map(({ node }) => node).filter((node) => !findings.some((each) => each.node === node)));
    const events = [
      ...fresh.map((finding) =>
        eventOf(finding, { action: "look", outcome: "found", detail: finding.evidence.join("; "), at: facts.at }),
      ),
      ...over.map((known) =>
        eventOf(known as Finding, { action: "look", outcome: "over", detail: "it is not seen any more", at: facts.at }),
      ),
    ];
    if (events.length > 0 || journal.unsent.length > 0) {
      const open = [
        ...journal.open.filter((known) => !over.includes(known)),
        ...fresh.map(({ condition, node, since }) => ({ condition, node, since })),
      ];
      const attempts = journal.attempts.filter(
        (attempt) =>
          this.#isRecent(attempt) || !(attempt.node === "*" ? findings.length === 0 : well.has(attempt.node)),
      );
      await writeJournal(path, { ...journal, open, attempts });
      await this.#send(events, facts);
    }
  }

  /** To any node that takes them; what nobody takes waits in the journal. */
  async #send(events: readonly RecoveryEvent[], facts?: ClusterFacts): Promise<void> {
    const { asker, config } = this.#options;
    const path = journalPath(config);
    const journal = await readJournal(path);
    const waiting = [...journal.unsent, ...events];
    if (waiting.length === 0) return;
    const up = facts === undefined ? undefined : new Set(answering(facts).map(({ url }) => url));
    const targets = asker.targets.filter(({ url, gateway }) => !gateway && (up?.has(url) ?? true));
    const sent = await askAny(asker, targets, {
      method: "POST",
      path: "/api/v1/cluster/recovery-events",
      body: { events: waiting },
    }).then(
      () => true,
      (error: unknown) => {
        if (error instanceof DeedError) return false;
        throw error;
      },
    );
    if (!sent || journal.unsent.length > 0) await writeJournal(path, { ...journal, unsent: sent ? [] : waiting });
  }
}
