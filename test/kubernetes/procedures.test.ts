/** The documented procedures on Kubernetes. */
import { defineContainerTests } from "../procedures/suite.ts";
import { startKubernetesTarget } from "../procedures/targets/kubernetes.ts";

defineContainerTests(startKubernetesTarget);
