/**
 * `quorumkit:cluster:ClusterIdentity` runs before the members: it rejects an update that would serve an empty or a wrong copy, or
 * adopt another state's cluster, and writes the deployment records. `quorumkit:cluster:IdentityConfirmation` runs after them, and
 * revokes the permit.
 */
import { hash, randomBytes } from "node:crypto";
import { hostname, userInfo } from "node:os";
import { canonicalJson, parseDuration } from "@quorumkit/schema";
import { type DeploymentRecord, parseRecord, permitSchema } from "@quorumkit/schema/internal/identity.ts";
import * as z from "zod";
import { clusterIdentityInputs, identityConfirmationInputs } from "../../resources/host/inputs/identity.ts";
import { createHandler } from "../core/create-handler.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { pickPreviousInputs, readInputs } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { getRecordedConfig } from "../node/inputs.ts";
import { followStartup } from "../node/ready.ts";
import { rejectMigrations } from "../node/reconcile-plan.ts";
import { decideIdentity, type IdentityDecision } from "./decide.ts";
import type { MemberFacts, OpenMembers, RecordFile } from "./members.ts";

/** The provider computes these. They are inputs, because a check gets no outputs. */
const computedInputs = z.object({
  identity: z.string(),
  owner: z.string(),
  /** Changes whenever a permit is granted, so that the confirmation runs. */
  grant: z.string(),
  permit: permitSchema.optional(),
});

const inputSchema = clusterIdentityInputs.extend(computedInputs.partial().shape);

/** The time in which an update must start the members. An update that continues a failed one renews it. */
const permitMilliseconds = 3_600_000;

export function clusterIdentity(open: OpenMembers): Handler {
  /** From the check of each resource to the completion of its inputs. */
  const decisions = new Map<string, Properties>();
  const previousInputs = (olds: Properties | undefined) => pickPreviousInputs(olds, "identity", "owner", "grant");
  /** A replacement is checked a second time, without the previous inputs. */
  const recordedInputs = new Map<string, Properties>();

  return createHandler(inputSchema, {
    outputs: ["identity", "owner", "grant"],
    getId: ({ cluster }) => cluster,
    // The records show whether a permit is still open, and only the check needs the config.
    isCompared: (name) => name !== "permit" && name !== "memberConfig",
    predictOutputs: (_old, news) => previousInputs(news),

    async checkLive(context, olds, news) {
      const { urn, unknowns } = context;
      decisions.delete(urn);
      if (olds !== undefined) recordedInputs.set(urn, olds);
      // The update checks again.
      if ((unknowns?.size ?? 0) > 0) return [];
      const recorded = recordedInputs.get(urn);
      const decision = await decide(open, context, recorded, news);
      if (decision === undefined) return [];
      if ("refusal" in decision) return [{ property: "", reason: decision.refusal }];
      const { identity, owner, permit, isGranted } = decision;
      const grant = isGranted ? identity : (inputSchema.safeParse(recorded).data?.grant ?? owner);
      // A change that the nodes are going to reject must not become the config to compare with.
      const config = listMigrations(recorded, news).length > 0 ? pickPreviousInputs(recorded, "memberConfig") : {};
      decisions.set(urn, { identity, owner, grant, ...(permit && { permit }), ...config });
      return [];
    },

    completeInputs: (_context, olds) => previousInputs(olds),
    completeInputsLive: ({ urn }, olds) => decisions.get(urn) ?? previousInputs(olds),

    async diffLive({ signal }, { inputs, changes }) {
      if (changes.length > 0) return {};
      const { identity, owner, permit } = inputs;
      const wanted = canonicalJson({ identity, owner, permit });
      const records = await readRecords(open(inputs.members, signal).records);
      const isCurrent = (record: DeploymentRecord | undefined) =>
        record !== undefined && canonicalJson({ ...record, owner: record.owner.id }) === wanted;
      return records.every(isCurrent) ? {} : { drift: "identity", notes: ["writes the members' deployment records"] };
    },

    async update({ urn, signal }, inputs) {
      const { identity, owner: id, permit } = computedInputs.parse(inputs);
      const files = open(inputs.members, signal).records;
      const existing = (await readRecords(files)).find((record) => record?.owner.id === id);
      const owner = { id, user: describeUser(), since: new Date().toISOString(), ...existing?.owner, urn };
      // The members in other regions may be deployed days later.
      const expires = inputs.members.elsewhere ? undefined : new Date(Date.now() + permitMilliseconds).toISOString();
      await writeRecords(files, { identity, owner, permit: permit && { ...permit, expires } });
      return { ...inputs, permit: undefined };
    },

    async delete(context, _id, old) {
      const { members, owner } = readInputs(inputSchema, old);
      await removeRecords(open(members, context.signal).records, owner, context);
    },
  });
}

/** Returns undefined if the members have moved to a place that cannot be inspected. */
async function decide(
  open: OpenMembers,
  { urn, signal, randomSeed }: Context,
  olds: Properties | undefined,
  news: Properties,
): Promise<IdentityDecision | { refusal: string } | undefined> {
  const inputs = readInputs(clusterIdentityInputs, news);
  const before = olds && readInputs(inputSchema.extend(computedInputs.shape), olds);
  const { inspect, records, locations } = open(inputs.members, signal);
  // If all locations change, the nodes' own checks reject that, and name the option.
  const isMoved = before && !open(before.members, signal).locations.some((location) => locations.includes(location));
  const observed = await Promise.all([inspect(), readRecords(records)]).catch((error: unknown) => {
    if (isMoved !== true) throw error;
  });
  if (observed === undefined) return undefined;
  const [members, found] = observed;
  const isStopped = members.every(({ isInstalled, response }) => isInstalled !== true && response === undefined);
  const migrations = isStopped ? listMigrations(olds, news) : [];
  if (migrations.length > 0) return { refusal: migrations.join("\n") };
  return decideIdentity({
    ...inputs,
    deployer: { urn, user: describeUser() },
    state: before,
    members,
    records: found.filter((record) => record !== undefined),
    mayBeElsewhere: inputs.members.elsewhere || isMoved === true,
    hasContainers: inputs.members.docker !== undefined && members.some(({ response }) => response !== undefined),
    random: hash("sha256", randomSeed?.length ? randomSeed : randomBytes(32)),
  });
}

/** The nodes' resources reject these changes too, but `quorumkit stop` has deleted them. */
function listMigrations(olds: Properties | undefined, news: Properties): string[] {
  const [recorded, desired] = [olds, news].map((inputs) => getRecordedConfig({ config: inputs?.["memberConfig"] }));
  if (recorded === undefined || recorded.node.id !== desired?.node.id) return [];
  // A member's host may be replaced.
  return rejectMigrations(recorded, desired).flatMap(({ path, reason }) => (path.startsWith("node.") ? [] : reason));
}

export function identityConfirmation(open: OpenMembers): Handler {
  return createHandler(identityConfirmationInputs, {
    getId: ({ cluster }) => cluster,
    isCompared: (name) => name !== "readyTimeout",

    async update(context, inputs, old) {
      const { signal } = context;
      const { records, inspect } = open(inputs.members, signal);
      const pending = (await readRecords(records)).find((record) => record?.permit !== undefined);
      if (pending !== undefined && inputs.isFormed) {
        await waitUntilMarked(inspect, pending.identity, inputs.readyTimeout, context);
        await writeRecords(records, { ...pending, permit: undefined });
      }
      const before = identityConfirmationInputs.safeParse(old).data;
      // A member that stays keeps its record, also if its host is away or has a new address.
      const stays = ({ location, directory = "" }: RecordFile) =>
        records.some((record) => record.location === location) || inputs.members.configDirectories.includes(directory);
      const left = (before === undefined ? [] : open(before.members, signal).records).filter(
        (record) => !stays(record),
      );
      await removeRecords(left, inputs.owner, context);
      return inputs;
    },
  });
}

/** Without the permit, a member that has not marked its data yet could not restart. */
async function waitUntilMarked(
  inspect: () => Promise<MemberFacts[]>,
  wanted: string,
  timeout: string,
  { log, signal }: Context,
): Promise<void> {
  const listUnmarked = (members: readonly MemberFacts[]) =>
    members.filter(({ data, identity = wanted }) => data !== "some" || identity !== wanted);
  const measure = followStartup((line) => void log("info", line));
  const { done, seen } = await poll(
    inspect,
    (members) => listUnmarked(members).length === 0,
    parseDuration(timeout),
    signal,
    (members) => measure(members.map(({ response }) => response)),
  );
  if (done) return;
  const lines = listUnmarked(seen).map(({ id, response }) => `${id}: ${response?.reasons.join("; ") ?? "no response"}`);
  throw new Error(
    `these members have not marked their data as ${wanted}. Fix: restart them, and run pulumi up again\n${lines.join("\n")}`,
  );
}

function readRecords(files: readonly RecordFile[]): Promise<(DeploymentRecord | undefined)[]> {
  return Promise.all(
    files.map(async ({ location, read }) => {
      const text = await read();
      return text === undefined ? undefined : parseRecord(text, location);
    }),
  );
}

async function writeRecords(files: readonly RecordFile[], record: DeploymentRecord): Promise<void> {
  await Promise.all(files.map(({ write }) => write(`${JSON.stringify(record)}\n`)));
}

/** A record that stays behind can only cause a refusal, so an unreachable host does not fail the update. */
async function removeRecords(
  files: readonly RecordFile[],
  owner: string | undefined,
  { log, signal }: Context,
): Promise<void> {
  const remove = async (file: RecordFile): Promise<void> => {
    try {
      const [record] = await readRecords([file]);
      if (record?.owner.id === owner) await file.remove();
    } catch (error) {
      signal.throwIfAborted();
      await log("info", `${file.location} was not removed: ${(error as Error).message}`);
    }
  };
  await Promise.all(files.map(remove));
}

function describeUser(): string {
  try {
    return `${userInfo().username}@${hostname()}`;
  } catch {
    // A container's user may have no name.
    return `a user on ${hostname()}`;
  }
}
