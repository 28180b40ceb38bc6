/** Declares the modes in which options have no effect. Options that are retired, or have `onlyOn`, need no entry. */
import type { ClusterSpec } from "../../cluster-spec.ts";

/** A mode of a cluster, and the options that it ignores. Paths are dotted camelCase names of options or sections. */
export interface IgnoringMode {
  /** `[]` stands for each item of a list. */
  options: readonly string[];
  /** The parts of `options` that still have an effect. */
  except?: readonly string[];
  /** Whether the spec is in this mode. `index` is the position of the item if the option is in a list. */
  when: (spec: ClusterSpec, index: number) => boolean;
  /** Whether the warning is omitted although the running cluster does not depend on the options. */
  isQuiet?: (spec: ClusterSpec) => boolean;
  /** Completes "has no effect, because". */
  because: string;
  /** An imperative clause that names the option that applies, or that changes the mode. */
  fix: string;
  /** Also warns about a value that equals the default, because that default suggests something untrue. */
  includesDefault?: true;
}

/** Returns the paths of options in one section. */
export function within(section: string, ...names: readonly string[]): string[] {
  return names.map((name) => `${section}.${name}`);
}

/** How a workload uses options. Its own section is ignored on the other systems. */
export interface OptionUse {
  /** The options outside its section that only its system reads. */
  exclusive?: readonly string[];
  /** The parts of its section that every system reads. */
  shared?: readonly string[];
  /** The modes of its system. */
  modes?: readonly IgnoringMode[];
}
