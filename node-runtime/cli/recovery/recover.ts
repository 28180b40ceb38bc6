/** `recover`: diagnoses the cluster, prints the planned actions, and runs them with --act. */
import { setTimeout as delay } from "node:timers/promises";
import type { DiagnosisResult } from "@quorumkit/schema/internal/recovery.ts";
import { count } from "@quorumkit/schema/internal/kit/count.ts";
import { nameFinding } from "../../fault-tolerance/reconciler/diagnosis/conditions.ts";
import { listUnchecked } from "../../fault-tolerance/reconciler/diagnosis/unchecked.ts";
import { respondingNodes, findNodeWithLeader } from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import {
  RecoverySession,
  type StepOutcome,
  type RecoveryResult,
} from "../../fault-tolerance/reconciler/recovery-session.ts";
import { CommandError, exitCode, type Output, getStdoutStyle, printResult } from "../../common/command-output.ts";
import { type CommonOptions, openLocalNode } from "./context.ts";

export interface RecoverOptions extends CommonOptions {
  act: boolean;
  daemon: boolean;
  /** Milliseconds. */
  interval: number;
  supervised?: boolean;
}

/** @throws ConfigError; CommandError if a problem remains unresolved, or a check could not run */
export async function recoverCommand(options: RecoverOptions, output: Output): Promise<void> {
  using node = await openLocalNode(options, output);
  const session = new RecoverySession({ ...node, supervised: options.supervised });
  if (options.daemon) await watch(session, options, output);
  else report(await session.run({ act: options.act }), options.act, output);
}

/** Repeats the check until a stop signal arrives. */
async function watch(session: RecoverySession, { interval, act }: RecoverOptions, output: Output): Promise<void> {
  const stop = new AbortController();
  const end = (): void => {
    stop.abort();
  };
  process.once("SIGINT", end).once("SIGTERM", end);
  let before = "";
  while (!stop.signal.aborted) {
    const result = await session.run({ act, signal: stop.signal });
    const text = formatResult(result, act, output);
    // Text output is printed only if it has changed. JSON output has one document per check.
    if (output.json) output.out(JSON.stringify(toRecoveryDocument(result)));
    else if (maskNumbers(text) !== before) output.out(`${new Date(result.facts.at).toISOString()} ${text}`);
    before = maskNumbers(text);
    await delay(interval, undefined, { signal: stop.signal }).catch(() => undefined);
  }
  process.off("SIGINT", end).off("SIGTERM", end);
}

/** Masks numbers, which change on every check. */
function maskNumbers(text: string): string {
  return text.replaceAll(/\d+/g, "0");
}

function report(result: RecoveryResult, act: boolean, output: Output): void {
  const unresolved = result.outcomes.filter(({ done }) => done?.ok !== true);
  const names = unresolved.map(({ finding }) => nameFinding(finding)).join(", ");
  const isUnknown = result.outcomes.length === 0 && listUnchecked(result.facts).length > 0;
  const failed = unresolved.length > 0 || isUnknown;
  const found = isUnknown
    ? "the cluster's health is unknown, because some checks could not run"
    : `${count(unresolved.length, "condition")} found and not repaired: ${names}`;
  // With --json, the error carries the document.
  if (output.json && failed) throw new CommandError(found, exitCode.failure, toRecoveryDocument(result));
  printResult(output, { ok: true, ...toRecoveryDocument(result) }, formatResult(result, act, output));
  if (failed) throw new CommandError(found);
}

/** The values of `contact` in the JSON output, which scripts depend on. */
const contactNames = {
  up: "answers",
  rejecting: "refuses",
  hung: "hangs",
  down: "nothing-listens",
  unreachable: "no-way",
};

function toRecoveryDocument({ facts, outcomes, pending }: RecoveryResult): DiagnosisResult & Record<string, unknown> {
  const unchecked = listUnchecked(facts);
  return {
    at: new Date(facts.at).toISOString(),
    cluster: facts.cluster,
    healthy: outcomes.length === 0 && unchecked.length === 0,
    unchecked,
    nodes: facts.nodes.map(({ nodeId, url, contact, ready, role, leader, term, raftIndex }) => ({
      node_id: nodeId,
      url,
      contact: contactNames[contact.state],
      ready,
      role,
      leader,
      term,
      raft_index: raftIndex,
    })),
    findings: outcomes.map(({ finding, action, reason, guide, done }) => ({
      condition: finding.condition,
      node: finding.node,
      confidence: finding.confidence,
      since: new Date(finding.since).toISOString(),
      evidence: finding.evidence,
      action,
      reason,
      guide,
      done,
    })),
    pending: pending.map(({ condition, node, evidence }) => ({ condition, node, evidence })),
  };
}

function formatResult({ facts, outcomes, pending }: RecoveryResult, act: boolean, output: Output): string {
  const up = respondingNodes(facts);
  const leader = findNodeWithLeader(facts);
  const paint = getStdoutStyle(output);
  const head = `${facts.cluster}: ${up.length} of ${count(facts.nodes.length, "node")} up, ${
    leader === undefined ? "no leader is known" : `${leader.leader ?? ""} is the leader in term ${leader.term ?? 0}`
  }`;
  const waiting = pending.map((symptom) => `  pending: ${nameFinding(symptom)}: ${symptom.evidence[0] ?? ""}`);
  const unchecked = listUnchecked(facts).map((reason) => `  not checked: ${reason}`);
  if (outcomes.length > 0 || unchecked.length > 0) {
    const findings = outcomes.flatMap((outcome) => formatOutcome(outcome, act, paint));
    return [head, ...findings, ...waiting, ...unchecked].join("\n");
  }
  const { local } = facts;
  const isStopped = local !== null && local.process === null && local.hasData && !local.crashed;
  const own = isStopped ? [`  ${local.nodeId} was stopped cleanly and will not be restarted`] : [];
  const starting = up
    .filter(({ ready }) => ready === false)
    .map(({ nodeId, reasons }) => `  ${nodeId} is not ready: ${reasons.join("; ")}`);
  const verdict = starting.length + waiting.length === 0 ? "no problems found" : "no persistent problems found";
  return [`${head}; ${verdict}`, ...own, ...starting, ...waiting].join("\n");
}

function formatOutcome(outcome: StepOutcome, act: boolean, paint: Output["style"]): string[] {
  const { finding, action, reason, guide, done } = outcome;
  const confidence = finding.confidence >= 1 ? "" : ` (${Math.round(finding.confidence * 100)} % sure)`;
  const status =
    done !== null
      ? done.ok
        ? `${paint("green", "done")}: ${done.detail}`
        : `${paint("red", "failed")}: ${done.detail}`
      : action !== null && !act
        ? `${paint("yellow", "would do")} (--act): ${reason}`
        : `${paint("yellow", "not done")}: ${reason}`;
  const steps = done?.ok === true ? [] : guide.map((line, index) => `    ${index + 1}. ${line}`);
  return [
    `  ${paint("bold", nameFinding(finding))}${confidence}`,
    ...finding.evidence.map((sentence) => `    ${sentence}`),
    `    ${status}`,
    ...steps,
  ];
}
