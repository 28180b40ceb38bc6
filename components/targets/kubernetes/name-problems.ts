/** Checks that a cluster's name is valid in all the names that are derived from it. Pure. */
import type { Problem } from "@quorumkit/schema";
import { getMaxGateways } from "../../plan/clustered.ts";
import { mustBe } from "../../plan/invalid-option.ts";
import { objectName } from "../../plan/kubernetes-names.ts";
import { getEnabledServices } from "../../services/monitoring.ts";
import type { Layout } from "./object.ts";

const rule = "kubernetes-names-fit";

/** A Service's name is a DNS label. Kubernetes appends eleven characters to the others, for a pod label or a Job's name. */
const limits = { Service: 63, StatefulSet: 52, CronJob: 52 } as const;

interface DerivedName {
  kind: keyof typeof limits;
  name: string;
}

/** Reports only the strictest limit of all parts, so that a name that is shortened to it is accepted. */
export function nameProblems(name: string, parts: readonly Layout[]): Problem[] {
  const problems: Problem[] = [];
  if (!/^[a-z]/.test(name)) {
    problems.push(mustBe(rule, "name", name, "a name that begins with a letter", "it is used in Service names"));
  }
  const getExcess = (derived: DerivedName) => derived.name.length - limits[derived.kind];
  const [worst] = parts.flatMap(listDerivedNames).toSorted((a, b) => getExcess(b) - getExcess(a));
  if (worst !== undefined && getExcess(worst) > 0) {
    const because = `${worst.kind} ${worst.name} would have ${worst.name.length} characters, but the limit is ${limits[worst.kind]}`;
    problems.push(mustBe(rule, "name", name, `at most ${name.length - getExcess(worst)} characters`, because));
  }
  return problems;
}

/** Omits the names that always fit if the members' StatefulSet does. */
function listDerivedNames({ spec, monitoring }: Layout): DerivedName[] {
  const names: DerivedName[] = [{ kind: "StatefulSet", name: objectName(spec) }];
  if (getMaxGateways(spec) > 0) names.push({ kind: "StatefulSet", name: objectName(spec, "gateway") });
  if (spec.backup.enabled) names.push({ kind: "CronJob", name: objectName(spec, "backup") });
  if (spec.loadBalancer.enabled) names.push({ kind: "Service", name: objectName(spec, "load-balancer") });
  for (const service of ["prometheus", "alertmanager", "grafana"] as const) {
    if (monitoring === "bundled" && getEnabledServices(spec)[service] === true) {
      names.push({ kind: "StatefulSet", name: objectName(spec, service) });
    }
  }
  return names;
}
