/** `quorumkit:kubernetes:ServiceAddress`: the external address that is assigned to a Service of type LoadBalancer. */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import type { Context, Handler } from "../core/handler.ts";
import { durationInput, createHandlerBase } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { connectionInput, type ConnectKubernetes } from "./connection.ts";
import { corePath } from "./objects.ts";
import { refreshCommand } from "./refresh-command.ts";

const inputSchema = z.object({
  connection: connectionInput,
  namespace: z.string().min(1),
  service: z.string().min(1),
  patience: durationInput.default("2m"),
});

type Inputs = z.output<typeof inputSchema>;

const { standard, byState, parseInputs, diffInputs } = createHandlerBase(
  inputSchema,
  ["namespace", "service"],
  ["namespace", "service"],
);

const serviceSchema = z.object({
  status: z.object({
    loadBalancer: z
      .object({
        ingress: z.array(z.object({ hostname: z.string().optional(), ip: z.string().optional() })).default([]),
      })
      .prefault({}),
  }),
});

export function serviceAddress(connect: ConnectKubernetes): Handler {
  /** Empty if the Service has no address, undefined if it does not exist. */
  const readAddress = async (
    { connection, namespace, service }: Inputs,
    signal: AbortSignal,
  ): Promise<string | undefined> => {
    const kubernetes = await connect(connection);
    const live = await kubernetes.get(corePath(namespace, "services", service), signal);
    if (live === undefined) return undefined;
    const found = serviceSchema.safeParse(live);
    const [first] = found.data?.status.loadBalancer.ingress ?? [];
    return first?.hostname ?? first?.ip ?? "";
  };

  const waitForAddress = async (inputs: Inputs, { urn, log, signal }: Context) => {
    const { seen: host } = await poll(
      () => readAddress(inputs, signal),
      (address) => address !== "",
      parseDuration(inputs.patience),
      signal,
    );
    if (host === undefined) {
      throw new Error(`Service ${inputs.namespace}/${inputs.service} does not exist. Fix: run ${refreshCommand(urn)}`);
    }
    if (host === "") {
      await log(
        "warning",
        `Service ${inputs.service} has no external address after ${inputs.patience}: this Kubernetes cluster has no load balancer controller, or the controller is slow. ` +
          "Fix: install one (your cloud provider's, or MetalLB), or set load_balancer.service_type to NodePort or ClusterIP. The next pulumi up checks again",
      );
    }
    return { ...inputs, host };
  };

  return {
    ...standard,
    byState,
    outputs: ["host"],

    async diff({ signal }, _id, old, news) {
      const inputs = parseInputs(news);
      const changes = diffInputs(old, inputs);
      if (changes.length === 0 && (await readAddress(inputs, signal)) !== old["host"]) {
        changes.push({ path: "host", kind: "update", input: false });
      }
      return { changes, notes: [] };
    },

    async create(context, news) {
      const inputs = parseInputs(news);
      return { id: `${inputs.namespace}/${inputs.service}`, state: await waitForAddress(inputs, context) };
    },

    update(context, _id, _old, news) {
      return waitForAddress(parseInputs(news), context);
    },
  };
}
