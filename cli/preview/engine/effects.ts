/** Evaluates the effects of steps other than node changes. A step is harmless only if a rule here allows it. Pure. */
import { mapAt } from "@quorumkit/schema";
import { engines } from "@quorumkit/schema/internal/workloads.ts";
import { assessDeletion, isOwned, workloadTypes } from "@quorumkit/toolchain/installer/deletion.mjs";
import {
  auxiliaryKinds,
  typeToKind,
  qualifyKinds,
  readProperty,
  storedData,
} from "@quorumkit/toolchain/installer/stored-data.mjs";
import { formatList } from "../clusters.ts";
import { unknownFindings, type Finding, type Verdict } from "../report.ts";
import { describeStep, isRemoval, type Step } from "./steps.ts";

/** A verdict, and the sentence that introduces the resources. */
type Effect = readonly [Verdict, string];

/** Returns findings for the changing steps. The `explained` steps are already covered by the nodes' outcomes. */
export function evaluateEffects(changing: readonly Step[], explained: ReadonlySet<Step>): Finding[] {
  const effects = changing.flatMap((step) => {
    const effect = hookEffect(step) ?? (explained.has(step) ? undefined : getEffect(step));
    return effect === undefined ? [] : [{ verdict: effect[0], sentence: effect[1], resource: describeStep(step) }];
  });
  const findings = [...Map.groupBy(effects, ({ sentence }) => sentence)].map(([sentence, group]): Finding => {
    return {
      verdict: group[0]?.verdict ?? "unknown",
      reason: `${sentence}: ${formatList(group.map(({ resource }) => resource))}.`,
    };
  });
  return [...findDataLoss(changing), ...findings];
}

/** The same rules as for `quorumkit stop`. The preview may run on a different host than the nodes. */
function findDataLoss(changing: readonly Step[]): Finding[] {
  const removed = changing.filter(isRemoval).flatMap(({ recorded, retained }) => {
    return recorded === undefined ? [] : [{ ...recorded, retainOnDelete: retained }];
  });
  const { deleted, unknown } = assessDeletion(removed, () => true);
  const locations = [...deleted.map(({ location }) => location), ...changing.filter(deletesClaims).map(describeClaims)];
  const loss: Finding = { verdict: "deletes-data", reason: `This data will be deleted: ${formatList(locations)}.` };
  return [...(locations.length > 0 ? [loss] : []), ...unknownFindings(unknown)];
}

/** The kit keeps the volumes of pods that a scale-down removes, but an override can change that. */
function deletesClaims({ old, new: now, recorded, changes }: Step): boolean {
  // If the spec is a secret, the direction of the scaling is not visible.
  const [before = Infinity, after = 0] = [old, now].map(
    (inputs) => mapAt(inputs, "spec")["replicas"] as number | undefined,
  );
  const shrinks = changes.some(({ path }) => path === "spec.replicas") && after < before;
  return (
    shrinks &&
    readProperty(recorded?.inputs, ["spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"]).value === "Delete"
  );
}

function describeClaims(step: Step): string {
  return `the volumes of the pods that ${describeStep(step)} removes`;
}

function hookEffect({ recorded }: Step): Effect | undefined {
  const hooks = Object.values(mapAt(recorded, "resourceHooks")).flat();
  return hooks.length > 0 ? ["unknown", "These resources have hooks, which can run any code"] : undefined;
}

const unpredictable: Effect = ["unknown", "The effect of the change to these resources is unknown"];

function getEffect(step: Step): Effect | undefined {
  const { action, retained, recorded } = step;
  if (action === "other") return ["unknown", "This release does not recognize the operation that Pulumi plans for"];
  if (action === "import") return ["hot", "These resources are imported into the state"];
  const holdsData = recorded !== undefined && storedData(recorded)?.length !== 0;
  if (action === "delete" && retained) {
    return isOwned(step) && !workloadTypes.test(step.type)
      ? undefined
      : ["hot", "These resources are only removed from the state, and remain unmanaged"];
  }
  if (!isOwned(step))
    return ["unknown", "These resources are not managed by quorumkit, so the effect of changing them is unknown"];
  if (action === "create") return undefined;
  if (action === "replace" && retained && holdsData) {
    return ["unknown", "These resources are replaced with empty ones, and their data is left behind"];
  }
  const rule = rules.find(
    ({ kinds, names }) => kinds.includes(typeToKind(step.type)) && names?.test(step.name) !== false,
  );
  if (rule === undefined) return unpredictable;
  return isRemoval(step)
    ? rule.removal
    : rule.update?.(
        step.changes.map(({ path }) => path),
        step,
      );
}

/** The effects of changing a resource of the kit. The first matching rule applies, and an effect that it omits is harmless. */
interface Rule {
  kinds: readonly string[];
  names?: RegExp;
  update?: (paths: readonly string[], step: Step) => Effect | undefined;
  /** The effect of a deletion or replacement. Data loss is detected separately. */
  removal?: Effect;
}

/** An update that is harmless only if all changed paths match. */
function harmlessIfOnly(harmless: RegExp): (paths: readonly string[]) => Effect | undefined {
  return (paths) => (paths.length > 0 && paths.every((path) => harmless.test(path)) ? undefined : unpredictable);
}

const outage: Effect = [
  "interrupts-writes",
  "Clients cannot reach the cluster while these resources are deleted or replaced",
];
const failedRequests: Effect = ["restarts-nodes", "Requests fail while these resources are deleted or replaced"];

/** Removing an override is harmless. */
function getOverrideEffect(paths: readonly string[], step: Step): Effect | undefined {
  const isSet = (name: string): boolean => paths.includes(name) && mapAt(step.new)[name] !== undefined;
  if (isSet("acceptDataLoss")) return ["deletes-data", "target.accept_data_loss gives up the data of"];
  return isSet("takeOver") ? ["revokes-access", "target.take_over replaces the clients' keys of"] : undefined;
}

const rules: readonly Rule[] = [
  { kinds: ["quorumkit:ClusterIdentity"], update: getOverrideEffect },
  // If a change to these affects nodes, the steps of the nodes show it.
  { kinds: auxiliaryKinds },
  // Reverting a manual change can do whatever that change did.
  { kinds: ["quorumkit:DriftRepair"], update: harmlessIfOnly(/^(?:objects|connection)\b/) },
  {
    kinds: ["docker:Container", ...qualifyKinds("kubernetes", "StatefulSet Service")],
    names: /-(?:prometheus|alertmanager|grafana|node-exporter|nginx-exporter)(?:-service)?$/,
  },
  {
    kinds: ["quorumkit:ServiceUnit"],
    names: /-load-balancer-/,
    update: (paths) =>
      paths.every((path) =>
        /^(?:files|secretFiles|ssh|jumpHost|identityFile|knownHostsFile|keepData|startTimeout)/.test(path),
      )
        ? undefined
        : ["restarts-nodes", "Requests fail while these load balancers restart, one at a time"],
    removal: failedRequests,
  },
  // Monitoring and the firewall.
  { kinds: ["quorumkit:ServiceUnit"] },
  {
    kinds: ["docker:Volume", ...qualifyKinds("kubernetes", "Namespace PersistentVolumeClaim")],
    update: harmlessIfOnly(/^(?:metadata\.(?:labels|annotations)|spec\.resources)\b/),
  },
  { kinds: ["docker:Container", "kubernetes:Deployment"], names: /-load-balancer$/, removal: outage },
  ...engines.map(({ name }) => ({
    kinds: ["docker:Container"],
    names: new RegExp(`-${name}$`),
    removal: failedRequests,
  })),
  { kinds: ["docker:Network"], update: () => unpredictable, removal: outage },
  {
    kinds: ["kubernetes:StatefulSet"],
    names: /-gateways$/,
    update: (paths) =>
      paths.some((path) => path.startsWith("spec.template"))
        ? ["rolls-nodes", "Gateways restart one at a time"]
        : harmlessIfOnly(/^(?:metadata|spec\.replicas|spec\.persistentVolumeClaimRetentionPolicy)\b/)(paths),
    removal: failedRequests,
  },
  { kinds: ["kubernetes:StatefulSet"], names: /-nodes$/, update: () => unpredictable, removal: outage },
  // An annotation can make a cloud provider recreate its load balancer with a different address.
  {
    kinds: qualifyKinds("kubernetes", "Service Ingress"),
    names: /-(?:public|ingress|voter-\d+)$/,
    update: harmlessIfOnly(/^metadata\.(?:labels\b|annotations\["pulumi\.com\/)/),
    removal: outage,
  },
  { kinds: ["kubernetes:Service"], update: harmlessIfOnly(/^(?:metadata|spec\.ports)\b/), removal: outage },
];
