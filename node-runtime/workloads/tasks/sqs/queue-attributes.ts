/** Converts between the attributes of an SQS queue and the policy of a task type. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { isFifoName } from "@quorumkit/schema/internal/workloads/tasks/declaration-rules.ts";
import * as z from "zod";
import { emptyLedger } from "../ledger.ts";
import type { TaskSettings } from "../settings.ts";
import { defaultMaxReceives, type QueuePolicy, type RedrivePolicy } from "../types/type-policy.ts";
import { type Call, findQueue, formatQueueArn, parseQueueArn, type Queue } from "./action.ts";
import { invalidParameter, sqsError } from "./errors.ts";

/** SQS's ranges. `unit` converts a value to that of the policy. */
const numbers = {
  DelaySeconds: { field: "delay", min: 0, max: 900, unit: 1000 },
  MaximumMessageSize: { field: "maxBytes", min: 1024, max: 1_048_576, unit: 1 },
  MessageRetentionPeriod: { field: "retention", min: 60, max: 1_209_600, unit: 1000 },
  ReceiveMessageWaitTimeSeconds: { field: "wait", min: 0, max: 20, unit: 1000 },
  VisibilityTimeout: { field: "lease", min: 0, max: 43_200, unit: 1000 },
} as const;

const counters = {
  ApproximateNumberOfMessages: "pending",
  ApproximateNumberOfMessagesNotVisible: "running",
  ApproximateNumberOfMessagesDelayed: "scheduled",
} as const;

/** The attributes of a FIFO queue that are off or on. Throughput has no quota, so its attribute is only stored. */
const fifoFlags = {
  ContentBasedDeduplication: { field: "contentBasedDeduplication", off: "false", on: "true" },
  DeduplicationScope: { field: "deduplicationPerGroup", off: "queue", on: "messageGroup" },
  FifoThroughputLimit: { field: "throughputPerGroup", off: "perQueue", on: "perMessageGroupId" },
} as const;

const noEncryption = "messages are not encrypted at rest; use an encrypted disk";

/** They can only be set to "off". */
const unsupported = new Map([
  ...["KmsMasterKeyId", "KmsDataKeyReusePeriodSeconds", "SqsManagedSseEnabled"].map(
    (name) => [name, noEncryption] as const,
  ),
  ["Policy", "IAM policies are not supported; use the permissions and task_types of API keys"],
  ["RedriveAllowPolicy", "it is not supported; use the task_types of API keys"],
]);

/** @throws ApiProblem */
export async function parseAttributes(
  call: Call,
  queue: string,
  attributes: Readonly<Record<string, string>>,
): Promise<Partial<QueuePolicy>> {
  const changes: { -readonly [Field in keyof QueuePolicy]?: QueuePolicy[Field] } = {};
  for (const [name, value] of Object.entries(attributes)) {
    const reason = unsupported.get(name);
    if (isKeyOf(numbers, name)) changes[numbers[name].field] = parseNumber(name, value, call.deps.settings());
    else if (name === "RedrivePolicy") changes.redrive = await parseRedrivePolicy(call, queue, value);
    else if (name === "FifoQueue") checkQueueKind(queue, value);
    else if (isKeyOf(fifoFlags, name)) changes[fifoFlags[name].field] = parseFifoFlag(queue, name, value);
    else if (reason === undefined) throw unknownAttribute(name);
    else if (!/^(?:false)?$/i.test(value)) throw sqsError("UnsupportedOperation", `${name}: ${reason}`);
  }
  return changes;
}

function checkQueueKind(queue: string, value: string): void {
  if (isFifoName(queue) === (value.toLowerCase() === "true")) return;
  if (isFifoName(queue)) throw sqsError("InvalidAttributeValue", "FifoQueue must be true if the name ends in .fifo.");
  if (!/^(?:false)?$/i.test(value)) throw invalidParameter("FifoQueue requires a queue name that ends in .fifo.");
}

function parseFifoFlag(queue: string, name: keyof typeof fifoFlags, value: string): true | undefined {
  const { off, on } = fifoFlags[name];
  if (value === "" || value.toLowerCase() === off.toLowerCase()) return undefined;
  if (!isFifoName(queue)) throw unknownAttribute(name);
  if (value.toLowerCase() === on.toLowerCase()) return true;
  throw sqsError("InvalidAttributeValue", `Invalid value for the parameter ${name}. It must be ${off} or ${on}.`);
}

function parseNumber(name: keyof typeof numbers, value: string, { maxPayloadBytes }: TaskSettings): number {
  const { min, max, unit } = numbers[name];
  const isSize = name === "MaximumMessageSize";
  const limit = isSize ? Math.min(max, maxPayloadBytes) : max;
  if (/^\d{1,10}$/.test(value) && Number(value) >= min && Number(value) <= limit) return Number(value) * unit;
  const range = `It must be an integer from ${min} to ${limit}${isSize ? " (tasks.max_payload_size)" : ""}.`;
  throw sqsError("InvalidAttributeValue", `Invalid value for the parameter ${name}. ${range}`);
}

const redrivePolicy = z.strictObject({
  deadLetterTargetArn: z.string(),
  maxReceiveCount: z
    .union([z.int(), z.string().regex(/^\d+$/).transform(Number)])
    .pipe(z.int().min(1).max(1_000))
    .default(defaultMaxReceives),
});

async function parseRedrivePolicy(call: Call, queue: string, value: string): Promise<RedrivePolicy | undefined> {
  if (value === "") return undefined;
  const invalid = (reason: string): Error =>
    invalidParameter(`Value for parameter RedrivePolicy is invalid. Reason: ${reason}.`);
  const { data } = redrivePolicy.safeParse(parseJson(value));
  if (data === undefined)
    throw invalid("It must be JSON with deadLetterTargetArn and a maxReceiveCount from 1 to 1000");
  const target = await findQueue(call, parseQueueArn(data.deadLetterTargetArn) ?? "");
  if (target === undefined) throw invalid("Dead letter target does not exist");
  if (target.name === queue) throw invalid("A queue cannot be its own dead-letter queue");
  if (target.isFifo !== isFifoName(queue)) throw invalid("Dead-letter queue must be same type of queue as the source");
  return { type: target.name, maxAttempts: data.maxReceiveCount, arn: data.deadLetterTargetArn };
}

/** @throws ApiProblem */
export async function formatAttributes(
  { deps }: Call,
  queue: Queue,
  names: readonly string[],
): Promise<Record<string, string>> {
  const { redrive } = queue;
  const isWanted = (name: string): boolean => names.includes("All") || names.includes(name);
  const needsCounts = Object.keys(counters).some(isWanted);
  const counts =
    (needsCounts ? (await deps.counts.current("scheduled")).get(queue.name) : undefined) ?? emptyLedger.counts;
  const flags = Object.entries(fifoFlags).map(([name, { field, off, on }]) => [name, queue[field] ? on : off] as const);
  const fifo = [["FifoQueue", "true"] as const, ...flags];
  const all: Record<string, string | number | undefined> = {
    ...Object.fromEntries(Object.entries(numbers).map(([name, { field, unit }]) => [name, queue[field] / unit])),
    ...Object.fromEntries(Object.entries(counters).map(([name, status]) => [name, counts[status]])),
    MaximumMessageSize: Math.min(queue.maxBytes, deps.settings().maxPayloadBytes),
    QueueArn: formatQueueArn(queue.name),
    CreatedTimestamp: Math.floor(queue.createdAt / 1000),
    LastModifiedTimestamp: Math.floor(queue.modifiedAt / 1000),
    RedrivePolicy:
      redrive &&
      JSON.stringify({
        deadLetterTargetArn: redrive.arn ?? formatQueueArn(redrive.type),
        maxReceiveCount: redrive.maxAttempts,
      }),
    SqsManagedSseEnabled: "false",
    ...Object.fromEntries(fifo.map(([name, value]) => [name, queue.isFifo ? value : undefined])),
  };
  const unknown = names.find((name) => name !== "All" && !Object.hasOwn(all, name) && !unsupported.has(name));
  if (unknown !== undefined) throw unknownAttribute(unknown);
  return Object.fromEntries(
    Object.entries(all).flatMap(([name, value]) =>
      value !== undefined && isWanted(name) ? [[name, String(value)]] : [],
    ),
  );
}

function unknownAttribute(name: string): Error {
  return sqsError("InvalidAttributeName", `Unknown Attribute ${name.slice(0, 200)}.`);
}

function isKeyOf<Table extends object>(table: Table, name: string): name is keyof Table & string {
  return Object.hasOwn(table, name);
}
