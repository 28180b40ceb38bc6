/** `quorumkit:kubernetes:ServiceAddress`: the external address that is assigned to a Service of type LoadBalancer. */
import { parseDuration } from "@quorumkit/schema";
import * as z from "zod";
import { kubernetesAddressInputs } from "../../resources/host/inputs/kubernetes.ts";
import type { Context, Handler } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { createHandler } from "../core/create-handler.ts";
import type { ConnectKubernetes } from "./connection.ts";
import { findCloud } from "./infrastructure.ts";
import { corePath, readLatestWarning } from "./objects.ts";
import { refreshCommand } from "./refresh-command.ts";
import { type KubernetesRequests, unlessForbidden } from "./requests.ts";

type Inputs = z.output<typeof kubernetesAddressInputs>;

const routingDelay =
  "A new load balancer can take 5 minutes to route, and resolvers can take 15 minutes to find a new DNS name";

const serviceSchema = z.object({
  status: z.object({
    loadBalancer: z
      .object({
        ingress: z.array(z.object({ hostname: z.string().optional(), ip: z.string().optional() })).default([]),
      })
      .prefault({}),
  }),
});

/** Empty if the Service has no address, undefined if it does not exist. */
export async function readServiceAddress(
  { get }: KubernetesRequests,
  namespace: string,
  service: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const live = await get(corePath(namespace, "services", service), signal);
  if (live === undefined) return undefined;
  const [first] = serviceSchema.safeParse(live).data?.status.loadBalancer.ingress ?? [];
  return first?.hostname ?? first?.ip ?? "";
}

export function serviceAddress(connect: ConnectKubernetes): Handler {
  const readAddress = async ({ connection, namespace, service }: Inputs, signal: AbortSignal) =>
    readServiceAddress(await connect(connection), namespace, service, signal);

  /** `wasPending` means that an earlier update ended without an address. Its cluster may serve through other routes. */
  const waitForAddress = async (inputs: Inputs, { urn, log, signal }: Context, wasPending: boolean) => {
    const { namespace, service } = inputs;
    const kubernetes = await connect(inputs.connection);
    const cloud = wasPending ? undefined : await findCloud(kubernetes);
    const timeout = inputs.patience ?? (cloud === undefined ? "2m" : "10m");
    const { seen: host } = await poll(
      () => readAddress(inputs, signal),
      (address) => address !== "",
      parseDuration(timeout),
      signal,
    );
    if (host === undefined) {
      throw new Error(`Service ${namespace}/${service} does not exist. Fix: run ${refreshCommand(urn)}`);
    }
    if (host !== "" && cloud !== undefined)
      await log("info", `Service ${service} has the address ${host}. ${routingDelay}`);
    if (host !== "") return { ...inputs, host };
    const problem = `Service ${service} has no external address after ${timeout}`;
    if (cloud !== undefined) {
      const involved = { kind: "Service", name: service };
      const event = await unlessForbidden(() => readLatestWarning(kubernetes, namespace, involved, signal));
      throw new Error(
        `${problem}, so it cannot be reached on ${cloud}. ${event === undefined ? "No controller has reported a problem" : `Its latest event is ${event}`}. ` +
          `Fix: check that the load balancer controller runs and has its permissions (kubectl --namespace ${namespace} describe service ${service}), then run pulumi up again`,
      );
    }
    await log(
      "warning",
      `${problem}: this Kubernetes cluster has no load balancer controller, or the controller is slow. ` +
        "Fix: install one (your cloud provider's, or MetalLB), or set load_balancer.service_type to NodePort or ClusterIP. The next pulumi up checks again",
    );
    return { ...inputs, host };
  };

  return createHandler(kubernetesAddressInputs, {
    replacing: ["namespace", "service"],
    outputs: ["host"],
    getId: ({ namespace, service }) => `${namespace}/${service}`,
    isCompared: (name) => name === "namespace" || name === "service",

    async diffLive({ log, signal }, { old, inputs, changes }) {
      if (changes.length > 0) return {};
      const host = await readAddress(inputs, signal);
      if (host !== old["host"]) return { drift: "host" };
      if (host === "" && (await findCloud(await connect(inputs.connection))) !== undefined) {
        await log(
          "warning",
          `Service ${inputs.service} still has no external address. Fix: check the load balancer controller, or set load_balancer.service_type to ClusterIP`,
        );
      }
      return {};
    },

    update: (context, inputs, old) => waitForAddress(inputs, context, old["host"] === ""),
  });
}
