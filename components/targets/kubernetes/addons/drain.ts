/** Ends the drain of the load balancer's pods behind an NLB as soon as nothing can reach them. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { serviceFqdn } from "../../../plan/kubernetes-names.ts";
import type { PlannedObject } from "../object.ts";
import { usesNlb } from "./nlb.ts";

interface Container {
  lifecycle?: { preStop?: { sleep?: { seconds: unknown }; exec?: unknown } };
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

/** Returns a preStop hook that waits for `seconds`, or until the Services with these DNS names are deleted. */
export function planDrainHook(seconds: number, services: readonly string[]): { exec: { command: string[] } } {
  return { exec: { command: ["node", "-e", program, String(seconds), ...services] } };
}

/** Replaces the load balancer's preStop sleep. It runs after the overrides, so that they can still change the sleep. */
export function endDrainWithServices(spec: ClusterSpec, object: PlannedObject): PlannedObject {
  if (object.key !== "load-balancer" || !usesNlb(spec)) return object;
  const manifest = structuredClone(object.manifest);
  const deployment = manifest["spec"] as { template?: { spec?: { containers?: Container[] } } } | undefined;
  const lifecycle = deployment?.template?.spec?.containers?.[0]?.lifecycle;
  const seconds = lifecycle?.preStop?.sleep?.seconds;
  if (lifecycle === undefined || typeof seconds !== "number") return object;
  // A destroy deletes both Services, and with them the NLB, before the pods. One alone may be missing if an override renames it.
  lifecycle.preStop = planDrainHook(seconds, [serviceFqdn(spec, "public"), serviceFqdn(spec, "load-balancer")]);
  return { ...object, manifest };
}
