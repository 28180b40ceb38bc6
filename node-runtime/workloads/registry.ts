/** The workloads that this release implements. To add one, create its folder and list its module here. */
import { artifactsModule } from "./artifacts/module.ts";
import { inferenceModule } from "./inference/module.ts";
import type { WorkloadModule } from "./module.ts";
import { tasksModule } from "./tasks/module.ts";
import { vectorsModule } from "./vectors/module.ts";

export const workloadModules: readonly WorkloadModule[] = [
  tasksModule,
  inferenceModule,
  vectorsModule,
  artifactsModule,
];
