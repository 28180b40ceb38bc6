/**
 * `quorumkit:kubernetes:DriftRepair`: compares a cluster's live objects with what Pulumi applied. Without `--refresh`, Pulumi
 * compares the program with its state only. Even a refresh misses additions to a list or a selector, because the Kubernetes
 * provider prunes the live object to the shape of its inputs.
 *
 * The reference is the objects' outputs, not the plan, so transforms, defaults and mutating webhooks are not drift. Changed fields
 * are applied again under Pulumi's field manager. A deleted object fails the update: only Pulumi can recreate it in the right
 * order, after the checks that protect the data.
 */
import { canonicalJson, mapAt, without } from "@quorumkit/schema";
import * as z from "zod";
import { kubernetesDriftRepairInputs } from "../../resources/host/inputs/kubernetes.ts";
import type { Context, Handler, Properties, PropertyChange } from "../core/handler.ts";
import { diffValues } from "../core/inputs.ts";
import { createHandler, type DiffRequest } from "../core/create-handler.ts";
import type { ConnectKubernetes, KubernetesClient } from "./connection.ts";
import { objectPath } from "./discovery.ts";
import { apiObject, type ApiObject, findPulumiEntry, isAutoscaled, selectFields } from "./managed-fields.ts";
import { refreshCommand } from "./refresh-command.ts";
import { isForbidden } from "./requests.ts";

/** Part of the warning that makes `quorumkit preview --drift` report the stack as not checked. */
export const uncheckedNote = "was not checked for drift";

type Inputs = z.output<typeof kubernetesDriftRepairInputs>;

/** `baselines` has the objects whose reference differs from `objects`: those that were repaired or refreshed since. */
const stateSchema = z.object({ objects: z.array(z.string()).default([]), baselines: z.array(z.string()).default([]) });

interface TrackedObject {
  /** The object according to Pulumi in this run. */
  output: ApiObject;
  /** The object as it was last applied. */
  baseline: ApiObject;
  /** Whether Pulumi has applied it since this resource was last updated. In a preview that was a dry run. */
  applied: boolean;
}

export function driftRepair(connect: ConnectKubernetes): Handler {
  const repair = async (context: Context, inputs: Inputs, old: Properties): Promise<Properties> => {
    const kubernetes = await connect(inputs.connection);
    const baselines = await Promise.all(
      track(old, inputs.objects).map(async ({ output, baseline }) => {
        const current = await reapply(kubernetes, baseline, context);
        return fingerprint(current) === fingerprint(output) ? [] : [JSON.stringify(current)];
      }),
    );
    return { ...inputs, baselines: baselines.flat() };
  };

  return createHandler(kubernetesDriftRepairInputs, {
    secrets: ["objects", "baselines"],
    outputs: ["baselines"],
    getId: () => "drift",
    isCompared: (name) => name === "connection",

    async checkLive(context, _olds, news) {
      // `objects` is unknown in a preview that creates one of them. The update checks again.
      const { data: inputs } = kubernetesDriftRepairInputs.safeParse(news);
      if (inputs === undefined) return [];
      const kubernetes = await connect(inputs.connection);
      const found = await Promise.all(inputs.objects.map((text) => describeLoss(kubernetes, parse(text), context)));
      const losses = found.filter((loss) => loss !== undefined);
      if (losses.length === 0) return [];
      return [{ property: "", reason: `${losses.join("; ")}. Fix: run ${refreshCommand(context.urn)}` }];
    },

    diff: (_context, request) => ({ changes: inputChanges(request) }),

    async diffLive({ signal }, request) {
      const { inputs, old } = request;
      const kubernetes = await connect(inputs.connection);
      const unchanged = track(old, inputs.objects).filter(({ applied }) => !applied);
      const drifts = await Promise.all(unchanged.map(({ baseline }) => findDrift(kubernetes, baseline, signal)));
      const notes = drifts.flatMap((drift) => (drift === undefined ? [] : `repairs ${drift.description}`));
      const drifted = notes.length === 0 ? [] : [{ path: "baselines", kind: "update" as const, input: false }];
      return { changes: [...inputChanges(request), ...drifted], notes };
    },

    update: repair,
  });
}

function inputChanges({ old, inputs, changes }: DiffRequest<Inputs>): PropertyChange[] {
  const sameCount = stateSchema.parse(old).objects.length === inputs.objects.length;
  const same = sameCount && !track(old, inputs.objects).some(({ applied }) => applied);
  return [...changes, ...(same ? [] : [{ path: "objects", kind: "update" as const, input: true }])];
}

/** A refresh copies drift into the outputs, so they replace the baseline only if Pulumi has applied the object since. */
function track(old: Properties, outputs: readonly string[]): TrackedObject[] {
  const { objects, baselines } = stateSchema.parse(old);
  const recorded = new Map([...objects, ...baselines].map(parse).map((object) => [getObjectPath(object), object]));
  return outputs.map(parse).map((output) => {
    const baseline = recorded.get(getObjectPath(output));
    const applied = baseline === undefined || appliedAt(output) > appliedAt(baseline);
    return { output, baseline: applied ? output : baseline, applied };
  });
}

/** Returns undefined if the object in Pulumi's state still exists. */
async function describeLoss(
  kubernetes: KubernetesClient,
  output: ApiObject,
  { log, signal }: Context,
): Promise<string | undefined> {
  const live = await readLive(kubernetes, output, signal);
  const title = describeObject(output);
  if (live === "forbidden") {
    await log(
      "warning",
      `${title} ${uncheckedNote}: the user of context ${kubernetes.context} is not allowed to get it`,
    );
    return undefined;
  }
  if (live === undefined) return `${title} was deleted outside Pulumi`;
  if (live.metadata.deletionTimestamp !== undefined) return `${title} is being deleted (wait until it is gone)`;
  return live.metadata.uid === output.metadata.uid ? undefined : `${title} was recreated outside Pulumi`;
}

interface Drift {
  /** Names the object and its changed fields, but no values, which may be secret. */
  description: string;
  manager: string;
  manifest: Record<string, unknown>;
}

async function findDrift(
  kubernetes: KubernetesClient,
  baseline: ApiObject,
  signal: AbortSignal,
): Promise<Drift | undefined> {
  const entry = findPulumiEntry(baseline);
  const live = await readLive(kubernetes, baseline, signal);
  // `check` reports what cannot be read.
  if (entry === undefined || live === undefined || live === "forbidden") return undefined;
  const fields = isAutoscaled(live) ? without(entry.fieldsV1, ["f:spec", "f:replicas"]) : entry.fieldsV1;
  const desired = mapAt(selectFields(baseline, fields));
  const found = mapAt(selectFields(live, fields));
  const paths = Object.keys(desired).flatMap((name) =>
    diffValues(name, found[name], desired[name]).map(({ path }) => path),
  );
  if (paths.length === 0) return undefined;
  const { apiVersion, kind, metadata } = baseline;
  // With the UID, the apply cannot create an object that was deleted in the meantime.
  const identity = { name: metadata.name, namespace: metadata.namespace, uid: live.metadata.uid };
  return {
    description: `${describeObject(baseline)}, which was changed outside Pulumi: ${paths.join(", ")}`,
    manager: entry.manager,
    manifest: { ...desired, apiVersion, kind, metadata: { ...mapAt(desired, "metadata"), ...identity } },
  };
}

/** Returns the new baseline. */
async function reapply(
  kubernetes: KubernetesClient,
  baseline: ApiObject,
  { log, signal }: Context,
): Promise<ApiObject> {
  const drift = await findDrift(kubernetes, baseline, signal);
  if (drift === undefined) return baseline;
  const repaired = apiObject.parse(
    await kubernetes.apply(getObjectPath(baseline), drift.manifest, drift.manager, signal),
  );
  await log("info", `repaired ${drift.description}`);
  return repaired;
}

async function readLive(
  kubernetes: KubernetesClient,
  object: ApiObject,
  signal: AbortSignal,
): Promise<ApiObject | "forbidden" | undefined> {
  try {
    return apiObject.optional().parse(await kubernetes.get(getObjectPath(object), signal));
  } catch (error) {
    if (isForbidden(error)) return "forbidden";
    throw error;
  }
}

/** Equal for two copies of an object that are the same baseline. */
function fingerprint(object: ApiObject): string {
  const entry = findPulumiEntry(object);
  return entry === undefined ? "" : canonicalJson([entry.time, selectFields(object, entry.fieldsV1)]);
}

function appliedAt(object: ApiObject): string {
  return findPulumiEntry(object)?.time ?? "";
}

function parse(text: string): ApiObject {
  return apiObject.parse(JSON.parse(text));
}

function getObjectPath({ apiVersion, kind, metadata: { name, namespace } }: ApiObject): string {
  return objectPath({ apiVersion, kind, name }, namespace);
}

function describeObject({ kind, metadata }: ApiObject): string {
  return `${kind} ${metadata.name}`;
}
