/** The reconciler of the `recover` command. It runs outside the node, and keeps its history in a journal on disk. */
import { parseDuration } from "@quorumkit/schema";
import { ActionError, requestAny, freeEngineSpace, moveLeadership } from "./actions/cluster-calls.ts";
import {
  isSupervised,
  type LocalNode,
  replaceLocalData,
  requirePrograms,
  startLocal,
  stopLocal,
} from "./actions/local-node.ts";
import { nameFinding } from "./diagnosis/conditions.ts";
import type { Diagnosis, Finding } from "./diagnosis/diagnosis.ts";
import {
  createRecoveryEvent,
  journalPath,
  readJournal,
  type RecoveryEvent,
  writeJournal,
  type RecoveryAttempt,
  getAttemptSubject,
} from "./journal.ts";
import { getRecoveryLimits, planRecovery, type RecoveryStep } from "./plan/recovery.ts";
import { type ActionOutcome, type AdmittedAction, Reconciler } from "./reconciler.ts";
import { respondingNodes, type ClusterFacts } from "./state/cluster-facts.ts";
import { observeUntil } from "./state/gather.ts";
import type { RecoveryAction } from "./actions/table.ts";

export interface StepOutcome extends RecoveryStep {
  /** Null if no action ran. */
  readonly done: { readonly ok: boolean; readonly detail: string } | null;
}

type ClusterState = Diagnosis & { readonly steps: readonly RecoveryStep[] };

export type RecoveryResult = Diagnosis & { readonly outcomes: readonly StepOutcome[] };

type ActionStep = RecoveryStep & { readonly action: RecoveryAction };

interface SessionOptions extends LocalNode {
  /** Whether systemd, Docker or Kubernetes restarts the node. It is detected unless this is true. */
  supervised?: boolean | undefined;
}

/** The cluster is polled until every symptom has either disappeared or lasted long enough to count. In milliseconds. */
const polling = { interval: 1_500, timeout: 30_000 };
const keptAttempts = 200;

const executors: Readonly<Record<RecoveryAction, (node: LocalNode, step: ActionStep) => Promise<unknown>>> = {
  "restart-node": async (node) => {
    await requirePrograms(node.config);
    await stopLocal(node, true);
    return startLocal(node, "waiting");
  },
  "replace-data": (node) => replaceLocalData(node),
  "move-leadership": ({ client }, { successor }) => moveLeadership(client, successor),
  "free-space": ({ config, report }) => freeEngineSpace(config, report),
};

export class RecoverySession extends Reconciler<ClusterState, ActionStep> {
  readonly #options: SessionOptions;
  readonly #journalPath: string;
  #diagnosis: Diagnosis | undefined;

  constructor(options: SessionOptions) {
    super(Date.now);
    this.#options = options;
    this.#journalPath = journalPath(options.config);
  }

  /** Diagnoses the cluster. If `act` is true, it also runs the planned action and waits for it. */
  async run({ act, signal }: { act: boolean; signal?: AbortSignal }): Promise<RecoveryResult> {
    const { state, outcome: pending } = await this.reconcile({ dryRun: !act, signal });
    const outcome = await pending;
    const done = outcome === undefined ? null : { ok: outcome.status === "succeeded", detail: outcome.detail };
    return { ...state, outcomes: state.steps.map((step) => ({ ...step, done: step.action === null ? null : done })) };
  }

  protected async observe(signal: AbortSignal | undefined): Promise<ClusterState> {
    const { config, supervised, report } = this.#options;
    const options = { ...polling, previous: this.#diagnosis, signal };
    this.#diagnosis = await observeUntil(this.#options, ({ pending }) => pending.length === 0, options);
    const { facts, findings, pending } = this.#diagnosis;
    const affected = new Set(findings.map(({ node }) => node));
    // The attempts for a node that has recovered count only until their cooldown ends.
    const attempts = (await readJournal(this.#journalPath)).attempts.filter(
      (attempt) => this.#isRecent(attempt) || (attempt.node === "*" ? findings.length > 0 : affected.has(attempt.node)),
    );
    const limits = getRecoveryLimits(config, supervised === true || (await isSupervised()));
    // The diagnosis is still reported if the journal cannot be written.
    await this.#recordFindings(facts, findings).catch((error: unknown) => {
      report(`cannot write the recovery journal: ${(error as Error).message}`);
    });
    return { facts, findings, pending, steps: planRecovery({ findings, facts, limits, attempts }) };
  }

  protected plan({ steps }: ClusterState): ActionStep | undefined {
    return steps.find((step): step is ActionStep => step.action !== null);
  }

  /** The attempt is recorded first, so that the retry limits also apply if this process is killed. */
  protected async admit(step: ActionStep): Promise<AdmittedAction> {
    const { finding, action, reason } = step;
    const journal = await readJournal(this.#journalPath);
    const attempt = { node: getAttemptSubject(action, finding), kind: action, at: Date.now() };
    await writeJournal(this.#journalPath, {
      ...journal,
      attempts: [...journal.attempts.slice(-keptAttempts), attempt],
    });
    this.#options.report(`${nameFinding(finding)}: ${reason}`);
    return { run: () => executors[action](this.#options, step).then(() => reason) };
  }

  protected record({ finding, action }: ActionStep, { status, detail }: ActionOutcome): Promise<void> {
    return this.#send([createRecoveryEvent(finding, { action, outcome: status, detail, at: Date.now() })]);
  }

  #isRecent({ at }: RecoveryAttempt): boolean {
    return Date.now() - at < parseDuration(this.#options.config.recovery.restartCooldown);
  }

  /** Writes one event when a finding appears, and one when it is resolved. */
  async #recordFindings(facts: ClusterFacts, findings: readonly Finding[]): Promise<void> {
    const journal = await readJournal(this.#journalPath);
    const fresh = findings.filter((finding) => !journal.open.map(nameFinding).includes(nameFinding(finding)));
    const resolved = journal.open.filter((known) => !findings.map(nameFinding).includes(nameFinding(known)));
    const recovered = new Set(
      resolved.map(({ node }) => node).filter((node) => !findings.some((each) => each.node === node)),
    );
    const check = { action: "look", at: facts.at };
    const events = [
      ...fresh.map((each) =>
        createRecoveryEvent(each, { ...check, outcome: "found", detail: each.evidence.join("; ") }),
      ),
      ...resolved.map((each) =>
        createRecoveryEvent(each, { ...check, outcome: "over", detail: "it is no longer detected" }),
      ),
    ];
    if (events.length > 0 || journal.unsent.length > 0) {
      const open = [
        ...journal.open.filter((known) => !resolved.includes(known)),
        ...fresh.map(({ condition, node, since }) => ({ condition, node, since })),
      ];
      const attempts = journal.attempts.filter(
        (attempt) =>
          this.#isRecent(attempt) || !(attempt.node === "*" ? findings.length === 0 : recovered.has(attempt.node)),
      );
      await writeJournal(this.#journalPath, { ...journal, open, attempts });
      await this.#send(events, facts);
    }
  }

  /** Sends events to any node. If none accepts them, they wait in the journal. */
  async #send(events: readonly RecoveryEvent[], facts?: ClusterFacts): Promise<void> {
    const { client } = this.#options;
    const journal = await readJournal(this.#journalPath);
    const waiting = [...journal.unsent, ...events];
    if (waiting.length === 0) return;
    const up = facts === undefined ? undefined : new Set(respondingNodes(facts).map(({ url }) => url));
    const targets = client.targets.filter(({ url, gateway }) => !gateway && (up?.has(url) ?? true));
    const sent = await requestAny(client, targets, {
      method: "POST",
      path: "/api/v1/cluster/recovery-events",
      body: { events: waiting },
    }).then(
      () => true,
      (error: unknown) => {
        if (error instanceof ActionError) return false;
        throw error;
      },
    );
    if (!sent || journal.unsent.length > 0)
      await writeJournal(this.#journalPath, { ...journal, unsent: sent ? [] : waiting });
  }
}
