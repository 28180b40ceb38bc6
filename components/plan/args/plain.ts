/** Which args have to be plain values, and the refusal of Outputs and promises there. */
import { camelCase, type Problem } from "@quorumkit/schema";
import { findOutputs, mustBePlain, problemsError } from "./problems.ts";
import { argsPath } from "./wire.ts";

const ofNodes = ["name", "system", "preset", "size", "members", "gateways", "target.kind"];

const ofServices = [
  ...ofNodes,
  "consensus.engine",
  "consensus.mode",
  "backup.enabled",
  "backup.storage.type",
  "loadBalancer.enabled",
  "monitoring.enabled",
  "monitoring.alertingEnabled",
  "observability.prometheus.enabled",
  "observability.alertmanager.enabled",
  "observability.grafana.enabled",
];

/**
 * Options and whole sections, in the names of TypeScript, that decide which resources there are: on each target, and in the
 * global stack of regions.
 */
export const decidingArgs = {
  "single-node": [...ofNodes, "target.singleNode.runOn", "target.singleNode.keepData"],
  "local-cluster": ofNodes,
  compose: [
    ...ofServices,
    "backup.storage.path",
    "observability.nodeExporter.enabled",
    "observability.nginxExporter.enabled",
    "target.compose.keepData",
    "modelServers.placement",
    "modelServers.keepModels",
  ],
  kubernetes: [...ofServices, "autoscaling", "p2p.tls.enabled", "regions.mode", "regions.here", "target"],
  global: [
    "name",
    "regions.mode",
    "regions.list",
    "regions.dns",
    "backup.storage.prefix",
    "target.kubernetes.namespace",
    "target.kubernetes.serviceAccount",
  ],
} satisfies Record<string, readonly string[]>;

/** Stands for any key or position in a path. */
export const anyArg = "*";

/** Of overrides only values may come later. */
const ofOverrides = ["op", "path", "from"].map((part) => `overrides.${anyArg}.patch.${anyArg}.${part}`);

/**
 * Throws one `pulumi.InputPropertiesError` that names every Output and promise at one of the paths, below one, or on the way to
 * one. It comes before anything is read of the args: an Output answers for every key with another Output.
 */
export function requirePlain(subject: string, args: unknown, paths: readonly string[] = []): void {
  const places = [...paths, ...ofOverrides].map((path) => path.split("."));
  const problems = findOutputs(args).flatMap(({ path }): Problem[] => {
    const meets = (place: readonly string[]) =>
      place.slice(0, path.length).every((key, index) => key === anyArg || key === camelCase(String(path[index])));
    return places.some(meets) ? [mustBePlain(path.length === 0 ? "args" : path.join("."))] : [];
  });
  if (problems.length > 0) throw problemsError(subject, problems, argsPath, argsPath);
}
