/** Reboots hosts one at a time. Each step reads the current state first, so the command can be rerun after an interruption. */
import type { Operator } from "../operator.ts";
import type { HostDriver } from "./driver.ts";
import type { DeployedHost } from "./stack-state.ts";

export interface RebootRequest {
  /** Default: all hosts that are not away. */
  names?: readonly string[] | undefined;
  command?: string | undefined;
  signal: AbortSignal;
}

export async function rebootHosts(
  hosts: readonly DeployedHost[],
  { names, command, signal }: RebootRequest,
  driver: HostDriver,
  { log, confirm }: Operator,
): Promise<void> {
  const selected = selectHosts(hosts, names);
  await confirm(describePlan(hosts, selected, command));
  let pending = selected;
  try {
    while (pending.length > 0) {
      const host = await driver.waitForNext(pending);
      log(`Draining and rebooting host ${host.name}.`);
      await driver.reboot(host, command);
      pending = pending.filter((each) => each !== host);
      log(`Host ${host.name} has booted. Waiting until it is healthy.`);
      await driver.waitUntilHealthy(host);
    }
  } catch (error) {
    const cause = signal.aborted
      ? "interrupted. A host that has begun its reboot finishes it."
      : (error as Error).message;
    const rest = pending.length === 0 ? [] : [`To continue, run this command with --host ${joinNames(pending, " ")}`];
    throw new Error([cause, ...rest].join("\n"), { cause: error });
  }
  log(`Rebooted and healthy: ${joinNames(selected)}.`);
}

function selectHosts(hosts: readonly DeployedHost[], names: readonly string[] | undefined): DeployedHost[] {
  for (const name of names ?? []) {
    const host = hosts.find((each) => each.name === name);
    if (host === undefined) throw new Error(`the cluster has no host ${name}. Its hosts are ${joinNames(hosts)}.`);
    if (host.isAway)
      throw new Error(`host ${name} is marked as away. Remove its \`away\` and run \`pulumi up\` first.`);
  }
  return hosts.filter(({ name, isAway }) => !isAway && (names?.includes(name) ?? true));
}

function describePlan(
  hosts: readonly DeployedHost[],
  selected: readonly DeployedHost[],
  command: string | undefined,
): string[] {
  const lines = [`Plan: drain and reboot ${joinNames(selected)}, one host at a time and the leader last.`];
  // The command itself may contain secrets.
  if (command !== undefined) lines.push("Each host runs --command as root before its reboot.");
  const away = hosts.filter(({ isAway }) => isAway);
  if (away.length > 0) lines.push(`Skipped because they are away: ${joinNames(away)}.`);
  if (hosts.filter(({ isMember }) => isMember).length === 1 && selected.some(({ isMember }) => isMember)) {
    lines.push("Warning: the cluster has only one member, so it is unavailable while that host reboots.");
  }
  const balancers = selected.filter(({ services }) => services.some(({ name }) => name.endsWith(".load-balancer")));
  if (balancers.length > 0) {
    lines.push(
      `Warning: clients of a load balancer (${joinNames(balancers)}) get connection errors while its host reboots.`,
    );
  }
  return lines;
}

function joinNames(hosts: readonly DeployedHost[], separator = ", "): string {
  return hosts.map(({ name }) => name).join(separator);
}
