/** A system on three members with data and backups, and the check that follows every procedure. */
import type { TestContext } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { findCommands } from "../support/markdown.ts";
import { toCleanupScope } from "../support/temporary.ts";
import { importFixture, type WorkloadFixture } from "../workloads/fixture.ts";
import { type Cluster, connect, type Member } from "./cluster.ts";
import { Load } from "./load.ts";
import { createOperatorProject } from "./project.ts";
import { Stack } from "./stack.ts";

/** Enough records that a member needs a while to copy them. */
export const initialRecords = 40;

export interface Deployment<Kind extends Stack = Stack> {
  stack: Kind;
  fixture: WorkloadFixture;
  load: Load;
}

/** Returns a system's fixture, and the options for its spec or node config. */
export async function setUpWorkload(cleanup: AsyncDisposableStack, system: SystemName, host?: string) {
  const { name } = getWorkload(system);
  const fixture = await importFixture(name);
  return { fixture, options: { system, [name]: (await fixture.setUp?.(toCleanupScope(cleanup), host)) ?? {} } };
}

export async function deploy(cleanup: AsyncDisposableStack, system: SystemName, tarball?: string): Promise<Deployment> {
  const { fixture, options } = await setUpWorkload(cleanup, system);
  const project = await createOperatorProject(cleanup, tarball);
  // An operator's shell does not know the engines that `pulumi up` provides.
  Object.assign(project.env, { QUORUMKIT_ETCD: undefined, QUORUMKIT_WEAVIATE: undefined });
  return deployWithData(cleanup.use(await Stack.init(project, "prod", options, 3)), fixture);
}

export async function deployWithData<Kind extends Stack>(
  stack: Kind,
  fixture: WorkloadFixture,
): Promise<Deployment<Kind>> {
  await stack.edit({ backup: { enabled: true, delta: { interval: "5s" }, drill: { enabled: false } } });
  await stack.shell("pulumi up --skip-preview");
  await saveBackupPassword(stack);
  const load = new Load(fixture, () => stack.members.map(connect));
  await load.write(initialRecords);
  return { stack, fixture, load };
}

export function saveBackupPassword(stack: Stack): Promise<void> {
  return stack.shell(findCommands("restore", "backupPassword >"));
}

/**
 * Runs a procedure under load. As soon as it has succeeded, destroys the disk of the member that it returns. The other
 * members must then have every acknowledged record, and accept writes.
 * @param writeInterval in ms. Every later procedure copies and reads all records again, so the load is light
 * @returns the lost member
 */
export async function checkProcedure(
  t: TestContext,
  cluster: Cluster,
  load: Load,
  procedure: () => Promise<Member>,
  writeInterval = 2_000,
): Promise<Member> {
  const finished = new AbortController();
  const pause = load.writeUntil(finished.signal, writeInterval);
  const lost = await procedure().finally(() => {
    finished.abort();
  });
  await cluster.destroyDisks([lost]);
  t.diagnostic(`${t.fullName}: longest pause of writes ${(await pause).toFixed(1)} s, ${load.count} records`);
  await load.verify(cluster.others(lost).map(connect));
  await load.write(1);
  return lost;
}
