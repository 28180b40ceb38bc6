/** A deployed system with data and backups, and the check that follows every procedure. */
import type { TestContext } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { isFullMatrix } from "../support/matrix.ts";
import { toCleanupScope } from "../support/temporary.ts";
import { importFixture, type WorkloadFixture } from "../workloads/fixture.ts";
import { type Cluster, connect, type Member } from "./cluster.ts";
import { Load } from "./load.ts";
import type { Environment, Stack } from "./stack.ts";

/** Enough records that a member needs a while to copy them. */
export const initialRecords = 40;

export interface Deployment<Kind extends Stack = Stack> {
  environment: Environment<Kind>;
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

/** Most systems default to 5 s, which every loss of a leader waits for. The whole matrix runs with the defaults. */
const quickElections = isFullMatrix ? {} : { consensus: { election_timeout: "2s", heartbeat_interval: "200ms" } };

/** Creates the stack of a system with backups, and deploys nothing. */
export async function prepare<Kind extends Stack>(
  cleanup: AsyncDisposableStack,
  environment: Environment<Kind>,
  system: SystemName,
  { members = 3, name = "orders" } = {},
): Promise<Deployment<Kind>> {
  const { fixture, options } = await setUpWorkload(cleanup, system, environment.address);
  const stack = await environment.createStack(cleanup, { ...options, name }, members);
  const backup = { enabled: true, delta: { interval: "5s" }, drill: { enabled: false } };
  await stack.edit({ backup, ...(members > 1 && quickElections) });
  return { environment, stack, fixture, load: new Load(fixture, () => stack.clients) };
}

/** Runs the first `pulumi up`, and writes the initial records. */
export async function deploy({ stack, load }: Deployment): Promise<void> {
  await stack.up();
  await stack.saveBackupPassword();
  await load.write(initialRecords);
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
  const runAndLoseDisk = async (): Promise<Member> => {
    const member = await procedure();
    await cluster.destroyDisks([member]);
    return member;
  };
  const lost = await load.during(t, runAndLoseDisk, writeInterval);
  await load.verify(cluster.others(lost).map(connect));
  await load.write(1);
  return lost;
}
