/**
 * Options for the model servers that a target deploys next to the nodes (system ollamamax). Nodes see them as
 * `inference.backends`.
 */
import * as z from "zod";
import { imageName } from "../../kit/address.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { cpuQuantity, objectName } from "../../kit/string-formats.ts";
import { matching } from "../../kit/matching.ts";
import { type EngineDeployment, isDeployed } from "../engine.ts";
import type { SystemName } from "../index.ts";
import { hides, weakens } from "../../kit/impact.ts";
import { changed, disabled } from "../../kit/triggers.ts";

const gpus = section(
  { title: "GPUs", description: "GPU allocation of each model server." },
  {
    count: option(z.int().min(0).max(64).default(0), {
      description:
        "Number of GPUs for each model server. With 0, models run on the CPU. On the target hosts, any other number gives it all GPUs of its host.",
      unit: "GPUs",
      apply: "rolling",
      impact: "none",
    }),
    resource: option(
      matching(
        /^[a-z0-9][a-z0-9.-]{0,200}\/[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
        "a Kubernetes resource name: a domain, a slash and a name",
      ).default("nvidia.com/gpu"),
      {
        description: "Name of the Kubernetes extended resource that represents a GPU.",
        apply: "rolling",
        impact: "none",
        onlyOn: "kubernetes",
      },
    ),
    driver: option(
      matching(/^[a-z0-9][a-z0-9.-]{0,62}$/, "a driver name: up to 63 lower-case letters, digits and . -").default(
        "nvidia",
      ),
      {
        description: "Device driver for Docker's GPU request.",
        apply: "rolling",
        impact: "none",
        onlyOn: "compose",
      },
    ),
    deviceIds: option(z.array(z.string().min(1).max(128)).max(64).default([]), {
      description: "Specific GPUs of the Docker host, by index or UUID. Use it instead of count.",
      apply: "rolling",
      impact: "none",
      example: ["0"],
    }),
    runtimeClass: option(objectName().optional(), {
      description: "RuntimeClass of the pods, if the GPUs require one.",
      apply: "rolling",
      impact: "none",
      onlyOn: "kubernetes",
      example: "nvidia",
    }),
  },
);

const requests = section(
  { title: "Requests", description: "Resources that are reserved for each model server." },
  {
    cpu: option(cpuQuantity().default("1"), {
      description: "CPU request of each model server, on Kubernetes and in a Swarm stack file.",
      unit: "cores",
      apply: "rolling",
      impact: "none",
    }),
    memory: option(size({ min: "64Mi", max: "64Ti" }).default("2Gi"), {
      description: "Memory request of each model server, on Kubernetes and in a Swarm stack file.",
      apply: "rolling",
      impact: "none",
    }),
    storage: option(size({ min: "100Mi", max: "1000Ti" }).default("50Gi"), {
      description:
        "Size of each model server's volume for models. Volumes can be expanded in place, but cannot shrink.",
      apply: "hot",
      impact: "none",
      onlyOn: "kubernetes",
    }),
  },
);

const limits = section(
  { title: "Limits", description: "Resource limits of each model server that runs in a container." },
  {
    cpu: option(cpuQuantity().default("8"), {
      description: "CPU limit of each model server that runs in a container.",
      unit: "cores",
      apply: "rolling",
      impact: "none",
    }),
    memory: option(size({ min: "64Mi", max: "64Ti" }).default("16Gi"), {
      description:
        "Memory limit of each model server that runs in a container. A model server that exceeds it is OOM-killed.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

export const modelServers = section(
  {
    title: "Model servers",
    description: "The Ollama servers that the target deploys with the nodes of system ollamamax.",
  },
  {
    placement: option(z.enum(["auto", "beside", "external"]).default("auto"), {
      description:
        "Whether the target deploys model servers. `beside` deploys one with each member. `external` uses the existing servers in inference.backends. `auto` means `beside` on hosts, Compose and Kubernetes, and `external` on other targets.",
      apply: "migrate",
      impact: hides(changed, "the models of the old servers"),
      decides: ["compose"],
    }),
    image: option(imageName().default("ollama/ollama:0.24.0"), {
      description: "Container image of the model server, if it runs as a container.",
      apply: "rolling",
      impact: "none",
    }),
    requests: requests.prefault({}),
    limits: limits.prefault({}),
    gpus: gpus.prefault({}),
    keepModels: option(z.boolean().default(true), {
      description:
        "Keeps the model volumes when the stack is destroyed. Except on Compose, it must equal the target's keep_data.",
      apply: "hot",
      impact: weakens(disabled, "the protection against deletion"),
      decides: ["compose"],
    }),
  },
);

/** Whether the target deploys model servers. Public API for users' programs; shared code reads the engine declaration. */
export function hasModelServers(spec: {
  system: SystemName;
  target: { kind: string };
  modelServers: Pick<EngineDeployment, "placement">;
}): boolean {
  return spec.system === "ollamamax" && isDeployed({ deployment: () => spec.modelServers }, spec);
}
