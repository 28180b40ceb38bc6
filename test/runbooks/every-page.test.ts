/**
 * Runs every command and query of every runbook on a healthy cluster, where each must work. The other files in this folder
 * follow runbooks in their failure scenarios.
 */
import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../support/temporary.ts";
import { readPage } from "./page.ts";
import { RunbookRunner } from "./runbook-runner.ts";

/** Runbooks that are not followed in their scenario, by reason. */
const notFollowed: Readonly<Record<string, readonly string[]>> = {
  "has to last for minutes or hours": [
    "TargetAbsent",
    "BackupChangesLate",
    "BackupCopyBehind",
    "DiskFillingUp",
    "MemoryFillingUp",
    "PredictionsUnreliable",
    "DrillOverTarget",
    "InferenceModelThrashing",
  ],
  "needs a dedicated host that runs out of a resource": [
    "HighCpuUsage",
    "MachineDiskSpace",
    "MachineMemory",
    "MemoryUsage",
    "OpenFiles",
    "SlowCommit",
    "SlowFsync",
    "TroublePredicted",
    "HighLatency",
    "LatencyBudgetBurn",
    "BalancerLatencyBudgetBurn",
    "LoadBalancerConnectionsDropped",
    "InferenceOverheadHigh",
  ],
  "needs Kubernetes": ["VolumeExpansionAdvised"],
  "needs network faults": ["BreakerOpen", "LoadBalancerRetries", "MultipleLeaders", "NodeSuspected"],
  "needs several regions": [
    "RegionNoPrimary",
    "RegionFailoverNotArmed",
    "RegionWitnessesUnreachable",
    "RegionWitnessDown",
    "RegionMultiplePrimaries",
    "RegionLagging",
    "RegionLagUnknown",
    "RegionWritesSetAside",
    "RegionDrillFailed",
    "RegionDrillOverTarget",
  ],
  "has no scenario yet": [
    "FaultToleranceFailure",
    "HealingRefused",
    "NginxDown",
    "PrometheusRuleFailures",
    "RedundancyReduced",
    "VersionsDiffer",
    "Watchdog",
  ],
  "has a workload that this cluster doesn't run": ["ModelServerRestarting", "ModelTransferFailing"],
};

/** Runbooks of other workloads, which inference.test.ts, vectors.test.ts and artifacts.test.ts cover. */
const workloadPage = /^(?:Inference|Vector|Embedding|HighSearchLatency|Artifact)/;

/** Commands for things that this cluster lacks, and commands that other files run. */
const notHere = [
  "kubectl",
  "docker logs",
  "amtool",
  "promtool",
  "replace-node",
  "remove-node",
  "/ID/",
  "quorumkit regions",
  "wget",
  "openssl",
  "http://LOAD_BALANCER",
];

const pages = (await readdir(join(import.meta.dirname, "..", "..", "docs", "runbooks")))
  .filter((file) => file.endsWith(".md") && file !== "README.md")
  .map((file) => file.replace(/\.md$/, ""));

test("every runbook is followed in its scenario, or listed with a reason", async () => {
  const files = (await readdir(import.meta.dirname)).filter((file) => file.endsWith(".test.ts"));
  const texts = await Promise.all(files.map((file) => readFile(join(import.meta.dirname, file), "utf8")));
  const left = Object.values(notFollowed).flat();
  const followed = pages.filter((page) => texts.some((text) => text.includes(`"${page}"`)) && !left.includes(page));
  const rest = pages.filter((page) => !followed.includes(page));
  assert.deepEqual(rest.sort(), left.sort());
});

test("the commands and queries of every runbook", async (t) => {
  const backup = { enabled: true, storage: { path: folderFor(t), encryption: false } };
  const runner = await RunbookRunner.start(t, { nodes: { backup }, spec: { backup } });
  const failures: string[] = [];
  for (const page of pages.filter((name) => !workloadPage.test(name))) {
    const { blocks } = await readPage(page);
    const here = blocks.filter(({ text }) => !notHere.some((words) => text.includes(words)));
    for (const block of here) {
      await runner.take(block, { alert: page }).catch((error: unknown) => failures.push(String(error)));
    }
  }
  assert.deepEqual(failures, []);
});
