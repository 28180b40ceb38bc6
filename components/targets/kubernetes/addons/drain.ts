/** The preStop hook that keeps a terminating pod serving while clients may still be routed to it. Pure. */
import type { types } from "@pulumi/kubernetes";

export interface Drain {
  seconds: number;
  /** The DNS names of the pod's Services. If given, the drain ends once all of them are deleted. */
  services?: readonly string[];
}

/**
 * Only NXDOMAIN proves that a Service is deleted, so a DNS outage never shortens the drain. This is not a command of the image,
 * because a hook that an older image lacks would fail, and Kubernetes would stop the pod at once.
 */
const program = `const [seconds, ...names] = process.argv.slice(1);
const isDeleted = (name) => dns.promises.resolve4(name).then(() => false, ({ code }) => code === "ENOTFOUND");
setTimeout(() => process.exit(), seconds * 1000);
setInterval(async () => {
  if ((await Promise.all(names.map(isDeleted))).every(Boolean)) process.exit();
}, 1000);`;

export function planDrainHook({ seconds, services }: Drain): types.input.core.v1.LifecycleHandler {
  if (services === undefined) return { sleep: { seconds } };
  return { exec: { command: ["node", "-e", program, String(seconds), ...services] } };
}
