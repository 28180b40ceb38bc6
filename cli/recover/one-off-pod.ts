/** Derives a one-off pod for a member from the pod template of its StatefulSet. Pure. */
import * as z from "zod";
import { configOptions, oneOffLabel } from "./platform.ts";

/** The name of the node's container in a member's pod. */
export const nodeContainer = "node";

const container = z.looseObject({
  name: z.string(),
  args: z.array(z.string()).default([]),
  env: z.array(z.looseObject({ name: z.string() })).default([]),
  resources: z.looseObject({}).default({}),
});

export const statefulSetSchema = z.object({
  metadata: z.object({
    name: z.string(),
    managedFields: z.array(z.looseObject({ manager: z.string().optional() })).default([]),
  }),
  spec: z.object({
    template: z.object({
      metadata: z.object({
        labels: z.record(z.string(), z.string()),
        annotations: z.record(z.string(), z.string()).default({}),
      }),
      spec: z.looseObject({ containers: z.array(container), volumes: z.array(z.unknown()).default([]) }),
    }),
    volumeClaimTemplates: z.array(z.object({ metadata: z.object({ name: z.string() }) })),
  }),
});

export type StatefulSet = z.output<typeof statefulSetSchema>;

export interface OneOffPodRequest {
  name: string;
  member: string;
  /** The Kubernetes node of the member's pod, if it has one. A ReadWriteOnce volume can be shared only there. */
  nodeName: string | undefined;
}

/** The pod exits after a day if this command is killed before it can delete the pod. */
const lifetimeSeconds = 86_400;

/** The pod only sleeps. Commands run in it through exec, which keeps stdout, stderr and the exit code apart. */
export function oneOffPod(set: StatefulSet, { name, member, nodeName }: OneOffPodRequest): object {
  const { template, volumeClaimTemplates } = set.spec;
  const node = findNodeContainer(set);
  const claims = volumeClaimTemplates.map(({ metadata }) => ({
    name: metadata.name,
    persistentVolumeClaim: { claimName: `${metadata.name}-${member}` },
  }));
  return {
    apiVersion: "v1",
    kind: "Pod",
    // With the members' labels, the same network policies apply, for example for access to the backup bucket.
    metadata: { ...template.metadata, name, labels: { ...template.metadata.labels, [oneOffLabel]: set.metadata.name } },
    spec: {
      ...omit(template.spec, ["affinity", "topologySpreadConstraints"]),
      ...(nodeName === undefined ? {} : { nodeName }),
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      // Nothing sets this condition. The pod never becomes ready, so Services and disruption budgets ignore it.
      readinessGates: [{ conditionType: "quorumkit.io/member" }],
      volumes: [...template.spec.volumes, ...claims],
      containers: [
        {
          ...omit(node, ["args", "ports", "lifecycle", "startupProbe", "livenessProbe", "readinessProbe"]),
          command: ["sleep", String(lifetimeSeconds)],
          env: node.env.map((each) => (each.name === "POD_NAME" ? { name: each.name, value: member } : each)),
          // The pod must fit next to the member's own pod.
          resources: { ...node.resources, requests: { cpu: "10m", memory: "64Mi" } },
        },
      ],
    },
  };
}

/** The `--config` options with which the member starts. */
export function memberConfigOptions(set: StatefulSet, member: string): string[] {
  return configOptions(findNodeContainer(set).args).map((arg) => arg.replaceAll("$(POD_NAME)", member));
}

function findNodeContainer({ metadata, spec }: StatefulSet): z.output<typeof container> {
  const found = spec.template.spec.containers.find(({ name }) => name === nodeContainer);
  if (found === undefined) throw new Error(`StatefulSet ${metadata.name} has no container named ${nodeContainer}`);
  return found;
}

function omit(object: object, keys: readonly string[]): object {
  return Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key)));
}
