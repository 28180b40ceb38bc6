/** Unsets the optional directories and files that a target cannot provide, so that nodes use their data directory instead. Pure. */
import { posix } from "node:path";
import {
  camelCase,
  type ClusterSpec,
  clusterSpecSchema,
  listPaths,
  type Problem,
  show,
  type Validation,
  valueAt,
} from "@quorumkit/schema";
import { containerDataDirectory } from "@quorumkit/schema/internal/workloads.ts";

/** Which directories a target can provide, and how a warning explains that. */
export interface DirectoryConstraint {
  allows: (path: string, spec: ClusterSpec, kind: "optional-directory" | "optional-file") => boolean;
  reason: string;
  want: string;
}

export const onDataVolume: DirectoryConstraint = {
  allows: (path) => posix.normalize(path).startsWith(`${containerDataDirectory}/`),
  reason: "a container can write only to its volume",
  want: `a path under ${containerDataDirectory}, or no value`,
};

/** A unit's writable directories are handed to the service user, which must not happen to the parent of a single file. */
export const fileInDataDirectory: DirectoryConstraint = {
  allows: (path, { storage }, kind) =>
    kind !== "optional-file" || posix.normalize(path).startsWith(posix.join(storage.dataDir, "/")),
  reason: "the systemd unit does not make its directory writable",
  want: "a path under storage.data_dir, or no value",
};

/** Adds a warning for each option that it unsets. */
export function withUsableDirectories(
  validation: Validation<ClusterSpec>,
  { allows, reason, want }: DirectoryConstraint,
): Validation<ClusterSpec> {
  if (validation.value === undefined) return validation;
  const spec = structuredClone(validation.value);
  const warnings: Problem[] = [...validation.warnings];
  for (const { option, path, kind } of listPaths(clusterSpecSchema, spec, "writes")) {
    if ((kind !== "optional-directory" && kind !== "optional-file") || allows(path, spec, kind)) continue;
    const keys = option.split(".").map(camelCase);
    Reflect.deleteProperty(valueAt(spec, keys.slice(0, -1)) as object, keys.at(-1) ?? "");
    const message = `${option} ${show(path)} has no effect, because ${reason}; nodes use their data directory`;
    warnings.push({ severity: "warning", path: option, message, got: path, want, rule: "directory-is-usable" });
  }
  return { ...validation, value: spec, warnings };
}
