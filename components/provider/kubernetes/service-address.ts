/** `quorumkit:kubernetes:ServiceAddress`: the external address that is assigned to a Service of type LoadBalancer. */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import type { Context, Handler } from "../core/handler.ts";
import { durationInput, kindOf } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { connectionInput, type Connect } from "./connection.ts";
import { corePath } from "./objects.ts";
import { refreshCommand } from "./refresh-command.ts";

const shape = z.object({
  connection: connectionInput,
  namespace: z.string().min(1),
  service: z.string().min(1),
  patience: durationInput.default("2m"),
});

type Inputs = z.output<typeof shape>;

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["namespace", "service"], ["namespace", "service"]);

const serviceShape = z.object({
  status: z.object({
    loadBalancer: z
      .object({
        ingress: z.array(z.object({ hostname: z.string().optional(), ip: z.string().optional() })).default([]),
      })
      .prefault({}),
  }),
});

export function serviceAddress(connect: Connect): Handler {
  /** Empty if the Service has no address, undefined if it does not exist. */
  const look = async ({ connection, namespace, service }: Inputs, signal: AbortSignal): Promise<string | undefined> => {
    const kubernetes = await connect(connection);
    const live = await kubernetes.get(corePath(namespace, "services", service), signal);
    if (live === undefined) return undefined;
    const found = serviceShape.safeParse(live);
    const [first] = found.data?.status.loadBalancer.ingress ?? [];
    return first?.hostname ?? first?.ip ?? "";
  };

  const wait = async (inputs: Inputs, { urn, log, signal }: Context) => {
    const { seen: host } = await poll(
      () => look(inputs, signal),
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
        `service ${inputs.service} has no address after ${inputs.patience}: nothing in this Kubernetes cluster gives one out, or is slow to. ` +
          "Fix: install what does (of the cloud, or MetalLB), or set load_balancer.service_type to NodePort or ClusterIP; pulumi up looks again",
      );
    }
    return { ...inputs, host };
  };

  return {
    ...standard,
    byState,
    outputs: ["host"],

    async diff({ signal }, _id, old, news) {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      if (changes.length === 0 && (await look(inputs, signal)) !== old["host"]) {
        changes.push({ path: "host", kind: "update", input: false });
      }
      return { changes, notes: [] };
    },

    async create(context, news) {
      const inputs = inputsOf(news);
      return { id: `${inputs.namespace}/${inputs.service}`, state: await wait(inputs, context) };
    },

    update(context, _id, _old, news) {
      return wait(inputsOf(news), context);
    },
  };
}
