/** The SQS actions on messages. Sending submits a task, receiving claims it, and deleting completes it. */
import { LRUCache } from "lru-cache";
import * as z from "zod";
import { getRemoteHold } from "../../request-forwarder.ts";
import { jsonNull } from "../../../common/json-text.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { ClaimRequest } from "../engine/claim-dispatcher.ts";
import { hasCode } from "../problems.ts";
import { getActor, toMilliseconds } from "../route-common.ts";
import { isFinal, type TaskState } from "../task.ts";
import { acknowledge } from "../transitions.ts";
import { accountId, type Action, type Call, defineAction, getQueue, parseInput, type Queue } from "./action.ts";
import { describeError, invalidParameter, sqsError } from "./errors.ts";
import {
  formatMessage,
  getSequenceNumber,
  type MessageInput,
  messageShape,
  optionalId,
  type ParsedMessage,
  parseMessage,
  parseReceiptHandle,
} from "./message.ts";
import { waitOutElection } from "./outage.ts";

const send = { permission: "tasks:submit" };
/** A rejected deletion or extension would make the message run again. */
const report = { permission: "tasks:work", rateLimit: "exempt" } as const;

const maxVisibilitySeconds = 43_200;
const maxBatchBytes = 1_048_576;

const QueueUrl = z.string();
const Entries = z.array(z.looseObject({ Id: z.string() })).default([]);
const names = z.array(z.string()).max(100).default([]);
const VisibilityTimeout = z.int().min(0).max(maxVisibilitySeconds);
const messageEntry = z.object(messageShape);
const deletion = z.object({ ReceiptHandle: z.string() });
const visibilityChange = deletion.extend({ VisibilityTimeout });

/** The claims of recent receives, by attempt. A failover loses them, and their messages then wait for their timeout. */
const attempts = new LRUCache<string, { id: string; token: number }[]>({ max: 10_000, ttl: 300_000 });

export const messageActions: Readonly<Record<string, Action>> = {
  SendMessage: defineAction(send, { QueueUrl, ...messageShape }, async (call, input) => {
    const { draft, checksums } = toMessage(call, await getQueue(call, input.QueueUrl), input);
    const { state } = await call.deps.submitter.submit(draft, getActor(call.request));
    return { ...identify(state), ...checksums };
  }),
  SendMessageBatch: defineAction(send, { QueueUrl, Entries }, async (call, input) => {
    const queue = await getQueue(call, input.QueueUrl);
    const { Successful: valid, Failed } = await runBatch(input.Entries, (entry) =>
      toMessage(call, queue, parseInput(messageEntry, entry)),
    );
    const [failure] = Failed;
    // The later messages of a group must not overtake a rejected one.
    if (failure !== undefined && queue.isFifo) throw invalidParameter(failure.Message);
    const total = valid.reduce((sum, { bytes }) => sum + bytes, 0);
    if (total > maxBatchBytes)
      throw sqsError(
        "BatchRequestTooLong",
        `Batch requests cannot be longer than ${maxBatchBytes} bytes. You have sent ${total} bytes.`,
      );
    const submitted = await call.deps.submitter.submitAll(
      valid.map(({ draft }) => draft),
      getActor(call.request),
    );
    const Successful = valid.map(({ Id, checksums }, index) => ({
      Id,
      ...(submitted[index] && identify(submitted[index].state)),
      ...checksums,
    }));
    return { Successful, Failed };
  }),
  ReceiveMessage: defineAction(
    { permission: "tasks:work", waits: true },
    {
      QueueUrl,
      MaxNumberOfMessages: z.int().min(1).max(10).default(1),
      VisibilityTimeout: VisibilityTimeout.optional(),
      WaitTimeSeconds: z.int().min(0).max(20).optional(),
      AttributeNames: names,
      MessageSystemAttributeNames: names,
      MessageAttributeNames: names,
      ReceiveRequestAttemptId: optionalId,
    },
    (call, input) =>
      waitOutElection(call, input.WaitTimeSeconds, async () => {
        const { deps, request } = call;
        const queue = await getQueue(call, input.QueueUrl);
        const { maxClaim, maxWait } = deps.settings();
        const lease = toMilliseconds(input.VisibilityTimeout) ?? queue.lease;
        const claimRequest: ClaimRequest = {
          workerId: getActor(request),
          types: [queue.name],
          limit: Math.min(input.MaxNumberOfMessages, maxClaim),
          wait: Math.min(toMilliseconds(input.WaitTimeSeconds) ?? queue.wait, maxWait) - call.reply.elapsedTime,
          // Otherwise one response could contain a message twice.
          lease: Math.max(lease, 1_000),
          takesGroups: queue.isFifo,
          // A new queue with the same name is a different one.
          isCurrent: ({ limits }) => limits.getPolicy(queue.name).queue?.createdAt === queue.createdAt,
          signal: request.signal,
          hold: getRemoteHold(call.reply),
        };
        const tasks = await claimOrRenew(call, claimRequest, queue.isFifo ? input.ReceiveRequestAttemptId : undefined);
        if (lease === 0)
          await Promise.allSettled(tasks.map(({ task, claim }) => makeVisible(call, task.id, claim?.token ?? 0)));
        const wanted = {
          system: [...input.AttributeNames, ...input.MessageSystemAttributeNames],
          user: input.MessageAttributeNames,
        };
        return tasks.length === 0 ? {} : { Messages: tasks.map((state) => formatMessage(state, wanted)) };
      }),
  ),
  ...defineReport("DeleteMessage", deletion, deleteMessage),
  ...defineReport("ChangeMessageVisibility", visibilityChange, changeVisibility),
};

/** A repeated attempt gets the same messages with a new timeout, if all of them are still in flight. */
async function claimOrRenew({ deps }: Call, request: ClaimRequest, attemptId?: string): Promise<readonly TaskState[]> {
  if (attemptId === undefined) return deps.dispatcher.claim(request);
  const attempt = [...request.types, attemptId, request.workerId].join(" ");
  const renewals = attempts.get(attempt)?.map(({ id, token }) => deps.service.heartbeat(id, token, request.lease));
  const renewed = await Promise.all(renewals ?? []).catch(() => []);
  const tasks = renewed.length > 0 ? renewed : await deps.dispatcher.claim(request);
  const claims = tasks.map(({ task, claim }) => ({ id: task.id, token: claim?.token ?? 0 }));
  attempts.set(attempt, claims);
  return tasks;
}

/** Defines an action on a received message, and its batch form. */
function defineReport<Entry>(
  name: string,
  schema: z.ZodType<Entry>,
  run: (call: Call, queue: Queue, entry: Entry) => Promise<object>,
): Record<string, Action> {
  const target = z.object({ QueueUrl });
  return {
    [name]: {
      config: report,
      run: async (call, input) =>
        run(call, await getQueue(call, parseInput(target, input).QueueUrl), parseInput(schema, input)),
    },
    [`${name}Batch`]: defineAction(report, { QueueUrl, Entries }, async (call, input) => {
      const queue = await getQueue(call, input.QueueUrl);
      return runBatch(input.Entries, (entry) => run(call, queue, parseInput(schema, entry)));
    }),
  };
}

/** Only the sender's faults are reported per entry. Any other fails the request, because SDKs do not retry entries. */
async function runBatch<Result extends object>(
  entries: z.output<typeof Entries>,
  run: (entry: object) => Result | Promise<Result>,
): Promise<{ Successful: (Result & { Id: string })[]; Failed: { Message: string }[] }> {
  if (entries.length === 0) throw sqsError("EmptyBatchRequest", "There should be at least one entry in the request.");
  if (entries.length > 10)
    throw sqsError(
      "TooManyEntriesInBatchRequest",
      `Maximum number of entries per request are 10. You have sent ${entries.length}.`,
    );
  if (entries.some(({ Id }) => !/^[\w-]{1,80}$/.test(Id)))
    throw sqsError(
      "InvalidBatchEntryId",
      "A batch entry id must have 1 to 80 alphanumeric characters, hyphens and underscores.",
    );
  if (new Set(entries.map(({ Id }) => Id)).size < entries.length)
    throw sqsError("BatchEntryIdsNotDistinct", "Two or more batch entries in the request have the same Id.");
  const outcomes = await Promise.allSettled(entries.map(async (entry) => ({ ...(await run(entry)), Id: entry.Id })));
  const Failed = outcomes.flatMap((outcome, index) => {
    if (outcome.status === "fulfilled") return [];
    const error: unknown = outcome.reason;
    if (!(error instanceof ApiProblem) || describeError(error).status > 404) throw error;
    return [{ Id: entries[index]?.Id, SenderFault: true, Code: describeError(error).code, Message: error.message }];
  });
  return { Successful: outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : [])), Failed };
}

function identify({ task }: TaskState): object {
  return { MessageId: task.id, SequenceNumber: getSequenceNumber(task) };
}

function toMessage({ deps, request }: Call, queue: Queue, input: MessageInput): ParsedMessage {
  const { priorities, maxPayloadBytes } = deps.settings();
  const limited = { ...queue, maxBytes: Math.min(queue.maxBytes, maxPayloadBytes) };
  return parseMessage(input, limited, {
    sender: request.holder ?? accountId,
    priority: priorities.default,
    now: deps.now(),
  });
}

/** As in SQS, it is idempotent. An expired handle works too, except in a FIFO queue, where it would unblock the group. */
async function deleteMessage({ deps, request }: Call, queue: Queue, entry: z.output<typeof deletion>): Promise<object> {
  const { id, token } = parseReceiptHandle(entry.ReceiptHandle, queue);
  try {
    await deps.service.change(id, (state) => {
      if (queue.isFifo && !isFinal(state.task.status) && state.claim?.token !== token)
        throw invalidParameter("Value for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired.");
      return [state.task.type === queue.name ? acknowledge(state, deps.now()) : null, getActor(request)];
    });
  } catch (error) {
    if (!hasCode(error, "not-found")) throw error;
  }
  return {};
}

async function changeVisibility(call: Call, queue: Queue, entry: z.output<typeof visibilityChange>): Promise<object> {
  const { reader, service, now } = call.deps;
  const { id, token } = parseReceiptHandle(entry.ReceiptHandle, queue);
  const lease = entry.VisibilityTimeout * 1000;
  const state = await reader.find(id);
  if (state?.task.type !== queue.name) throw messageUnavailable();
  if (state.claim?.token === token && now() + lease > state.claim.claimedAt + (maxVisibilitySeconds + 1) * 1000) {
    const reason = `Total VisibilityTimeout for the message is beyond the limit [${maxVisibilitySeconds} seconds]`;
    throw invalidParameter(
      `Value ${entry.VisibilityTimeout} for parameter VisibilityTimeout is invalid. Reason: ${reason}.`,
    );
  }
  try {
    await (lease === 0 ? makeVisible(call, id, token) : service.heartbeat(id, token, lease));
  } catch (error) {
    if (!hasCode(error, "not-found", "fencing-token-stale")) throw error;
    throw state.task.status === "pending"
      ? sqsError("MessageNotInflight", "The message is not in flight.")
      : messageUnavailable();
  }
  return {};
}

/** Unlike a release, the receive counts towards the redrive policy. */
function makeVisible({ deps }: Call, id: string, token: number): Promise<unknown> {
  const message = "the consumer set the visibility timeout to 0";
  return deps.service.fail(id, token, { message, details: jsonNull, retryable: true, retryAfter: 0 });
}

function messageUnavailable(): Error {
  return invalidParameter(
    "Value for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available for visibility timeout change.",
  );
}
