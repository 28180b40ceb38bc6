/** The workloads that this release implements. To add one, create its folder in `workloads/` and list its module here. */
import { artifactsModule } from "../workloads/artifacts/module.ts";
import { inferenceModule } from "../workloads/inference/module.ts";
import type { WorkloadModule } from "../workloads/module.ts";
import { tasksModule } from "../workloads/tasks/module.ts";
import { vectorsModule } from "../workloads/vectors/module.ts";

export const workloadModules: readonly WorkloadModule[] = [
  tasksModule,
  inferenceModule,
  vectorsModule,
  artifactsModule,
];
