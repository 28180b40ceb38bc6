/** Validates SQS messages, and converts between them and tasks. Pure. */
import { createHash, hash } from "node:crypto";
import * as z from "zod";
import { toJsonText } from "../../../common/json-text.ts";
import type { Draft } from "../submission.ts";
import { getEnqueueTime, type Task, type TaskState } from "../task.ts";
import { accountId, formatQueueArn, missingParameter, parseInput, type Queue, queueDoesNotExist } from "./action.ts";
import { invalidParameter, sqsError } from "./errors.ts";

const attribute = z.object({
  DataType: z.string(),
  StringValue: z.string().optional(),
  BinaryValue: z.base64().optional(),
});

type Attribute = z.output<typeof attribute>;
type Attributes = Readonly<Record<string, Attribute>>;

/** Not `z.record`, which drops an attribute named `__proto__`. */
const attributeMap = z.custom<object>((value) => typeof value === "object" && value !== null && !Array.isArray(value));

export const optionalId = z
  .string()
  .regex(/^[!-~]{1,128}$/)
  .optional();

export const messageShape = {
  MessageBody: z.string(),
  DelaySeconds: z.int().min(0).max(900).optional(),
  MessageAttributes: attributeMap.default({}),
  MessageSystemAttributes: z.strictObject({ AWSTraceHeader: attribute.optional() }).default({}),
  MessageGroupId: optionalId,
  MessageDeduplicationId: optionalId,
};

export type MessageInput = z.output<z.ZodObject<typeof messageShape>>;

/** The payload of a task that was sent as a message. */
interface Payload {
  readonly body: string;
  readonly attributes?: Attributes;
  readonly trace_header?: string | undefined;
  readonly group_id?: string | undefined;
  readonly deduplication_id?: string | undefined;
}

/** SQS redelivers a message until its retention ends or a redrive policy moves it. */
const unlimitedAttempts = 2 ** 31 - 1;

/** Everything but the characters of XML. */
const invalidCharacter = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;

export interface ParsedMessage {
  readonly draft: Draft;
  /** As SQS counts them. */
  readonly bytes: number;
  readonly checksums: Readonly<Record<string, string | undefined>>;
}

/** @throws ApiProblem */
export function parseMessage(
  input: MessageInput,
  queue: Queue,
  { sender, priority, now }: { sender: string; priority: number; now: number },
): ParsedMessage {
  const {
    MessageBody: body,
    MessageSystemAttributes: { AWSTraceHeader: trace },
  } = input;
  if (body === "") throw missingParameter("MessageBody");
  assertCharacters(body, "message body");
  const entries = Object.entries(input.MessageAttributes);
  if (entries.length > 10)
    throw invalidParameter(`Number of message attributes [${entries.length}] exceeds the allowed maximum [10].`);
  const attributes = Object.fromEntries(entries.map(([name, value]) => [checkName(name), parseAttribute(name, value)]));
  const system = trace === undefined ? {} : { AWSTraceHeader: parseAttribute("AWSTraceHeader", trace) };
  const bytes = Object.entries(attributes).reduce(
    (sum, [name, value]) => sum + name.length + Buffer.byteLength(value.DataType) + getValueBytes(value).length,
    Buffer.byteLength(body),
  );
  if (bytes > queue.maxBytes)
    throw invalidParameter(
      `One or more parameters are invalid. Reason: Message must be shorter than ${queue.maxBytes} bytes.`,
    );
  if (trace !== undefined && (trace.DataType !== "String" || getValueBytes(trace).length > 1024))
    throw invalidParameter("The message system attribute AWSTraceHeader must be a String of at most 1024 bytes.");
  const deduplicationId = getDeduplicationId(input, queue);
  const payload: Payload = {
    body,
    ...(entries.length > 0 && { attributes }),
    trace_header: trace?.StringValue,
    group_id: input.MessageGroupId,
    deduplication_id: deduplicationId,
  };
  const delay = input.DelaySeconds === undefined || queue.isFifo ? queue.delay : input.DelaySeconds * 1000;
  const scope = [queue.name, queue.createdAt, queue.purgeId, queue.deduplicationPerGroup && input.MessageGroupId];
  const draft: Draft = {
    submission: {
      type: queue.name,
      payload: toJsonText(payload),
      priority,
      labels: {},
      idempotency: null,
      timeout: null,
      notBefore: delay === 0 ? null : now + delay,
      deadline: null,
      maxAttempts: unlimitedAttempts,
      message: { sender },
      orderKey: queue.isFifo ? input.MessageGroupId : undefined,
    },
    // The queue may have been changed or deleted since it was read.
    applyPolicy: (policy, at) => {
      if (policy.queue === undefined) throw queueDoesNotExist();
      return { deadline: at + policy.queue.retention };
    },
    deduplicationId: deduplicationId && [...scope, deduplicationId].join(" "),
  };
  return {
    draft,
    bytes,
    checksums: {
      MD5OfMessageBody: hash("md5", body),
      MD5OfMessageAttributes: computeChecksum(attributes),
      MD5OfMessageSystemAttributes: computeChecksum(system),
    },
  };
}

/** Also checks the other parameters that depend on the kind of the queue. Undefined for a standard queue. */
function getDeduplicationId(input: MessageInput, queue: Queue): string | undefined {
  const { MessageDeduplicationId: id, DelaySeconds = 0 } = input;
  const notValid = (name: string): Error =>
    invalidParameter(
      `Value for parameter ${name} is invalid. Reason: The request includes a parameter that is not valid for this queue type`,
    );
  if (!queue.isFifo) {
    if (id !== undefined) throw notValid("MessageDeduplicationId");
    return undefined;
  }
  if (input.MessageGroupId === undefined) throw missingParameter("MessageGroupId");
  if (DelaySeconds > 0) throw notValid("DelaySeconds");
  if (id !== undefined || queue.contentBasedDeduplication) return id ?? hash("sha256", input.MessageBody);
  throw invalidParameter(
    "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly",
  );
}

/** Returns the time and the counter of a FIFO message's ID as a number. */
export function getSequenceNumber({ id, orderKey }: Task): string | undefined {
  return orderKey && BigInt(`0x${id.slice(0, 18).replaceAll("-", "")}`).toString();
}

function assertCharacters(text: string, subject: string): void {
  const found = invalidCharacter.exec(text)?.[0].codePointAt(0);
  if (found === undefined) return;
  const allowed = "#x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF";
  throw sqsError(
    "InvalidMessageContents",
    `Invalid binary character '#x${found.toString(16).toUpperCase()}' was found in the ${subject}, the set of allowed characters is ${allowed}`,
  );
}

function checkName(name: string): string {
  if (name.length <= 256 && /^[\w-]+(?:\.[\w-]+)*$/.test(name) && !/^(?:aws|amazon)\./i.test(name)) return name;
  throw invalidParameter(
    `The message attribute name '${name.slice(0, 300)}' is invalid. It can have 256 letters, digits, hyphens, underscores and inner periods, and must not start with AWS. or Amazon.`,
  );
}

function parseAttribute(name: string, value: unknown): Attribute {
  const { DataType, StringValue = "", BinaryValue = "" } = parseInput(attribute, value);
  const invalid = (reason: string): Error => invalidParameter(`The message attribute '${name}' ${reason}.`);
  const kind = /^(String|Number|Binary)(?:\..{1,249})?$/s.exec(DataType)?.[1];
  if (kind === undefined) throw invalid("must have the type String, Number or Binary, with an optional suffix");
  assertCharacters(DataType + StringValue, `message attribute '${name}'`);
  const [wanted, other] = kind === "Binary" ? [BinaryValue, StringValue] : [StringValue, BinaryValue];
  if (wanted === "" || other !== "") throw invalid(`must contain a non-empty value of type '${kind}', and no other`);
  if (kind === "Number" && (wanted.length > 256 || !/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(wanted)))
    throw invalid("must be a number");
  return kind === "Binary" ? { DataType, BinaryValue } : { DataType, StringValue };
}

function getValueBytes({ StringValue = "", BinaryValue }: Attribute): Buffer {
  return BinaryValue === undefined ? Buffer.from(StringValue) : Buffer.from(BinaryValue, "base64");
}

/** SDKs verify it. Undefined without attributes. */
function computeChecksum(attributes: Attributes): string | undefined {
  const entries = Object.entries(attributes).sort(([a], [b]) => (a < b ? -1 : 1));
  if (entries.length === 0) return undefined;
  const md5 = createHash("md5");
  const addField = (bytes: Buffer): void => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(bytes.length);
    md5.update(length).update(bytes);
  };
  for (const [name, value] of entries) {
    addField(Buffer.from(name));
    addField(Buffer.from(value.DataType));
    md5.update(Buffer.of(value.BinaryValue === undefined ? 1 : 2));
    addField(getValueBytes(value));
  }
  return md5.digest("hex");
}

/** A task from the task API has its payload as the body: a string as it is, and any other value as JSON. */
function readPayload({ message, payload }: Task): Payload {
  if (message !== undefined) return JSON.parse(payload) as Payload;
  const text = payload.startsWith('"') ? (JSON.parse(payload) as string) : "";
  return { body: text === "" || !text.isWellFormed() ? payload : text };
}

/** @param wanted the names of system attributes, and the names or patterns of message attributes */
export function formatMessage(
  state: TaskState,
  wanted: { system: readonly string[]; user: readonly string[] },
): object {
  const { task } = state;
  const { body, attributes = {}, trace_header, group_id = task.orderKey, deduplication_id } = readPayload(task);
  const system = Object.entries({
    SenderId: task.message?.sender ?? accountId,
    SentTimestamp: String(getEnqueueTime(task)),
    ApproximateReceiveCount: String(task.attempts),
    ApproximateFirstReceiveTimestamp: String(task.message?.firstClaimedAt ?? task.startedAt),
    AWSTraceHeader: trace_header,
    MessageGroupId: group_id,
    MessageDeduplicationId: deduplication_id,
    SequenceNumber: getSequenceNumber(task),
    DeadLetterQueueSourceArn: task.deadLetter && formatQueueArn(task.deadLetter.source),
  }).filter(([name, value]) => value !== undefined && (wanted.system.includes("All") || wanted.system.includes(name)));
  const user = Object.entries(attributes).filter(([name]) => wanted.user.some((pattern) => matchesName(pattern, name)));
  const MessageAttributes = Object.fromEntries(user);
  return {
    MessageId: task.id,
    ReceiptHandle: Buffer.from(`${task.type} ${task.id} ${state.claim?.token ?? 0}`).toString("base64url"),
    MD5OfBody: hash("md5", body),
    Body: body,
    ...(system.length > 0 && { Attributes: Object.fromEntries(system) }),
    ...(user.length > 0 && { MessageAttributes, MD5OfMessageAttributes: computeChecksum(MessageAttributes) }),
  };
}

function matchesName(pattern: string, name: string): boolean {
  if (pattern === "All" || pattern === "*" || pattern === name) return true;
  return pattern.endsWith(".*") && name.startsWith(pattern.slice(0, -2));
}

/** @throws ApiProblem if the handle is not one of this queue */
export function parseReceiptHandle(handle: string, queue: Queue): { id: string; token: number } {
  const [, type, id, token] =
    /^(\S+) ([0-9a-f-]{36}) (\d{1,16})$/.exec(Buffer.from(handle, "base64url").toString()) ?? [];
  if (type === queue.name && id !== undefined) return { id, token: Number(token) };
  throw sqsError(
    "ReceiptHandleIsInvalid",
    `The input receipt handle "${handle.slice(0, 200)}" is not a valid receipt handle.`,
  );
}
