/** All modes that ignore options. The broadest come first, because an option is reported only for the first. */
import { workloads } from "../../workloads/index.ts";
import { backupModes, storeModes } from "./data.ts";
import { faultToleranceModes } from "./fault-tolerance.ts";
import type { IgnoringMode } from "./mode.ts";
import { accessModes, networkModes } from "./network.ts";
import { regionModes } from "./regions.ts";
import { loadBalancerModes, monitoringModes } from "./services.ts";
import { targetModes } from "./targets.ts";

const otherSystems = workloads.map(({ name, system, optionUse }): IgnoringMode => ({
  options: [name, ...(optionUse?.exclusive ?? [])],
  except: optionUse?.shared ?? [],
  when: (spec) => spec.system !== system.name,
  because: `the system is not ${system.name}`,
  fix: `set system to ${system.name}`,
}));

const ownSystem = workloads.flatMap(({ system, optionUse }) =>
  (optionUse?.modes ?? []).map((mode): IgnoringMode => ({
    ...mode,
    when: (spec, index) => spec.system === system.name && mode.when(spec, index),
  })),
);

export const ignoringModes: readonly IgnoringMode[] = [
  ...otherSystems,
  ...targetModes,
  ...regionModes,
  ...loadBalancerModes,
  ...monitoringModes,
  ...storeModes,
  ...backupModes,
  ...networkModes,
  ...accessModes,
  ...faultToleranceModes,
  ...ownSystem,
];
