/**
 * Options for the model servers that a target deploys next to the nodes (system ollamamax). Nodes see them as
 * `inference.backends`.
 */
import { z } from "zod";
import { imageName } from "../../kit/address.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { cpuQuantity, objectName } from "../../kit/string-formats.ts";
import { type EngineDeployment, isDeployed } from "../engine.ts";
import type { SystemName } from "../index.ts";

const gpus = section(
  { title: "GPUs", description: "What each model server gets of its machine's GPUs." },
  {
    count: option(z.int().min(0).max(64).default(0), {
      description: "GPUs for each model server; 0 runs models on the processor.",
      unit: "GPUs",
      apply: "rolling",
    }),
    resource: option(
      z
        .string()
        .regex(
          /^[a-z0-9][a-z0-9.-]{0,200}\/[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
          "the name of a resource of Kubernetes: a domain, a slash and a name",
        )
        .default("nvidia.com/gpu"),
      { description: "Name under which Kubernetes gives them out.", apply: "rolling", onlyOn: "kubernetes" },
    ),
    driver: option(
      z
        .string()
        .regex(/^[a-z0-9][a-z0-9.-]{0,62}$/, "a driver name: up to 63 lower-case letters, digits and . -")
        .default("nvidia"),
      {
        description: "Driver of the device request on a Docker host.",
        apply: "rolling",
        onlyOn: "compose",
      },
    ),
    deviceIds: option(z.array(z.string().min(1).max(128)).max(64).default([]), {
      description: "Certain devices of a Docker host, by number or UUID, in place of count.",
      apply: "rolling",
      example: ["0"],
    }),
    runtimeClass: option(objectName().optional(), {
      description: "Runtime class of the pods, where GPUs need one.",
      apply: "rolling",
      onlyOn: "kubernetes",
      example: "nvidia",
    }),
  },
);

const requests = section(
  { title: "Requests", description: "What a model server is given in any case." },
  {
    cpu: option(cpuQuantity().default("1"), { description: "Cores.", unit: "cores", apply: "rolling" }),
    memory: option(size({ min: "64Mi", max: "64Ti" }).default("2Gi"), {
      description: "Memory.",
      apply: "rolling",
    }),
    storage: option(size({ min: "100Mi", max: "1000Ti" }).default("50Gi"), {
      description:
        "Size of the volume for its models, on targets that make volumes. They grow in place, and never shrink.",
      apply: "hot",
      onlyOn: "kubernetes",
    }),
  },
);

const limits = section(
  { title: "Limits", description: "What a model server can't go beyond." },
  {
    cpu: option(cpuQuantity().default("8"), { description: "Cores.", unit: "cores", apply: "rolling" }),
    memory: option(size({ min: "64Mi", max: "64Ti" }).default("16Gi"), {
      description: "Memory; a model server that takes more is killed.",
      apply: "rolling",
    }),
  },
);

export const modelServers = section(
  {
    title: "Model servers",
    description: "The Ollamas that a target makes beside the nodes of system ollamamax.",
  },
  {
    placement: option(z.enum(["auto", "beside", "external"]).default("auto"), {
      description:
        "Who makes them. beside: the target, one for each member. external: nobody, those of inference.backends are there already. auto: beside on compose and kubernetes, external on processes of a machine.",
      apply: "migrate",
      decides: ["compose"],
    }),
    image: option(imageName().default("ollama/ollama:0.9.6"), {
      description: "Image of the model server, where it is a container.",
      apply: "rolling",
    }),
    requests: requests.prefault({}),
    limits: limits.prefault({}),
    gpus: gpus.prefault({}),
    keepModels: option(z.boolean().default(true), {
      description: "Keeps the volumes with models on destroy.",
      apply: "hot",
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
