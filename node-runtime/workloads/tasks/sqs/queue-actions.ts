/** The SQS actions on queues. A queue is a task type whose policy has a `queue` part. */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import * as z from "zod";
import { anyPermission } from "../../../http/access/permissions.ts";
import { createClientSignal } from "../../../http/deadlines.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { getAllowedTypes } from "../allowed-types.ts";
import { changeAll } from "../bulk-changes.ts";
import { getActor, takePage } from "../route-common.ts";
import { getEnqueueTime, type Task } from "../task.ts";
import { changeDeadline, redrive } from "../transitions.ts";
import type { QueuePolicy } from "../types/type-policies.ts";
import {
  type Action,
  type Call,
  defineAction,
  findQueue,
  formatQueueUrl,
  getQueue,
  parseQueueArn,
  type Queue,
  queueDoesNotExist,
  queueNamePattern,
} from "./action.ts";
import { invalidParameter, sqsError } from "./errors.ts";
import { createQueuePolicy, fifoMessage, formatAttributes, parseAttributes } from "./queue-attributes.ts";

const manage = { permission: "tasks:manage" };
/** Its duration depends on the number of messages. */
const manageMessages = { ...manage, untimed: true };

const QueueUrl = z.string();
const strings = z.record(z.string(), z.string());
const tags = z.record(z.string().min(1).max(128), z.string().max(256));
const paging = { MaxResults: z.int().min(1).max(1_000).optional(), NextToken: z.string().optional() };
const maxTags = 50;

/** Producers and consumers look up their queues too, so any permission on tasks allows it. */
const defineLookup: typeof defineAction = (config, shape, run) =>
  defineAction({ ...config, permission: anyPermission, audited: false }, shape, async (call, input) => {
    for (const verb of ["read", "submit", "work", "manage"])
      if (await call.deps.permits(call.request, `tasks:${verb}`)) return run(call, input);
    throw new ApiProblem("forbidden", "this request requires tasks:read, tasks:submit, tasks:work or tasks:manage");
  });

export const queueActions: Readonly<Record<string, Action>> = {
  CreateQueue: defineAction(
    manage,
    { QueueName: z.string(), Attributes: strings.default({}), tags: tags.default({}) },
    async (call, { QueueName: name, Attributes, tags }) => {
      if (name.endsWith(".fifo")) throw sqsError("UnsupportedOperation", fifoMessage);
      if (!queueNamePattern.test(name))
        throw invalidParameter("Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length");
      const { deps, request } = call;
      await findQueue(call, name);
      const attributes = await parseAttributes(call, name, Attributes);
      await deps.policies.update(name, getActor(request), (policy) => {
        const { queue = { ...createQueuePolicy(deps.settings(), deps.now()), ...attributes, tags: checkTags(tags) } } =
          policy;
        if (
          Object.entries(attributes).every(([field, value]) =>
            isDeepStrictEqual(queue[field as keyof QueuePolicy], value),
          )
        )
          return { ...policy, queue };
        throw sqsError("QueueNameExists", "A queue already exists with the same name and different attributes.");
      });
      return { QueueUrl: formatQueueUrl(request, name) };
    },
  ),
  GetQueueUrl: defineLookup({}, { QueueName: z.string() }, async (call, { QueueName }) => {
    if ((await findQueue(call, QueueName)) === undefined) throw queueDoesNotExist();
    return { QueueUrl: formatQueueUrl(call.request, QueueName) };
  }),
  ListQueues: defineLookup({}, { QueueNamePrefix: z.string().default(""), ...paging }, async (call, input) => {
    const { urls, NextToken } = await listQueues(call, input, ({ name }) => name.startsWith(input.QueueNamePrefix));
    return { ...(urls.length > 0 && { QueueUrls: urls }), NextToken };
  }),
  ListDeadLetterSourceQueues: defineLookup({}, { QueueUrl, ...paging }, async (call, input) => {
    const { name } = await getQueue(call, input.QueueUrl);
    const { urls, NextToken } = await listQueues(call, input, (queue) => queue.redrive?.type === name);
    return { queueUrls: urls, NextToken };
  }),
  GetQueueAttributes: defineLookup(
    {},
    { QueueUrl, AttributeNames: z.array(z.string()).default([]) },
    async (call, input) => {
      const Attributes = await formatAttributes(call, await getQueue(call, input.QueueUrl), input.AttributeNames);
      return Object.keys(Attributes).length === 0 ? {} : { Attributes };
    },
  ),
  SetQueueAttributes: defineAction(manageMessages, { QueueUrl, Attributes: strings }, async (call, input) => {
    const { name } = await getQueue(call, input.QueueUrl);
    const attributes = await parseAttributes(call, name, input.Attributes);
    await updateQueue(call, name, (queue) => ({ ...queue, ...attributes, modifiedAt: call.deps.now() }));
    if (attributes.retention !== undefined) await applyRetention(call, name, attributes.retention);
    return {};
  }),
  ListQueueTags: defineLookup({}, { QueueUrl }, async (call, input) => {
    const { tags: Tags } = await getQueue(call, input.QueueUrl);
    return Object.keys(Tags).length === 0 ? {} : { Tags };
  }),
  TagQueue: defineAction(manage, { QueueUrl, Tags: tags }, async (call, input) => {
    const { name } = await getQueue(call, input.QueueUrl);
    return updateQueue(call, name, (queue) => ({ ...queue, tags: checkTags({ ...queue.tags, ...input.Tags }) }));
  }),
  UntagQueue: defineAction(manage, { QueueUrl, TagKeys: z.array(z.string()) }, async (call, input) => {
    const { name } = await getQueue(call, input.QueueUrl);
    return updateQueue(call, name, (queue) => ({
      ...queue,
      tags: Object.fromEntries(Object.entries(queue.tags).filter(([key]) => !input.TagKeys.includes(key))),
    }));
  }),
  PurgeQueue: defineAction(manageMessages, { QueueUrl }, async (call, input) => {
    await purge(call, await getQueue(call, input.QueueUrl));
    return {};
  }),
  DeleteQueue: defineAction(manageMessages, { QueueUrl }, async (call, input) => {
    const queue = await getQueue(call, input.QueueUrl);
    // The first purge can be repeated if it is interrupted. The second is for the messages that were sent meanwhile.
    await purge(call, queue);
    await updateQueue(call, queue.name, () => undefined);
    await purge(call, queue);
    return {};
  }),
  StartMessageMoveTask: defineAction(
    manageMessages,
    {
      SourceArn: z.string(),
      DestinationArn: z.string().optional(),
      MaxNumberOfMessagesPerSecond: z
        .undefined("It is not supported; set a rate limit on the destination's task type")
        .optional(),
    },
    async (call, { SourceArn, DestinationArn }) => {
      const source = await getByArn(call, parseQueueArn(SourceArn));
      const destination =
        DestinationArn === undefined ? undefined : await getByArn(call, parseQueueArn(DestinationArn));
      if (destination?.name === source.name) throw invalidParameter("The source and the destination must differ.");
      if (destination === undefined && source.isDeadLetterQueue === undefined)
        throw invalidParameter("Source queue must be configured as a Dead Letter Queue.");
      await moveMessages(call, source, destination);
      return { TaskHandle: randomUUID() };
    },
  ),
};

function checkTags(all: Readonly<Record<string, string>>): typeof all {
  if (Object.keys(all).length > maxTags) throw invalidParameter(`A queue can have at most ${maxTags} tags.`);
  return all;
}

/** Without `MaxResults`, SQS returns the first 1,000 queues and no token. This returns all of them. */
async function listQueues(
  { deps, request }: Call,
  { MaxResults: limit = Infinity, NextToken: cursor }: z.output<z.ZodObject<typeof paging>>,
  matches: (queue: Queue) => boolean,
): Promise<{ urls: string[]; NextToken: string | undefined }> {
  const allowed = getAllowedTypes(request);
  const names = [...(await deps.policies.all())].flatMap(([name, { queue }]) =>
    queue !== undefined && (allowed.length === 0 || allowed.includes(name)) && matches({ ...queue, name })
      ? [name]
      : [],
  );
  const { page, nextCursor } = takePage(names, { limit, cursor });
  return { urls: page.map((name) => formatQueueUrl(request, name)), NextToken: nextCursor ?? undefined };
}

async function updateQueue(
  { deps, request }: Call,
  name: string,
  change: (queue: QueuePolicy) => QueuePolicy | undefined,
): Promise<object> {
  await deps.policies.update(name, getActor(request), (policy) => {
    if (policy.queue === undefined) throw queueDoesNotExist();
    return { ...policy, queue: change(policy.queue) };
  });
  return {};
}

/** Changes the unfinished tasks of a queue until none matches. */
async function changeUnfinished(
  { deps, reply }: Call,
  name: string,
  matches: (task: Task) => boolean,
  change: (task: Task) => Promise<unknown>,
): Promise<void> {
  const signal = createClientSignal(reply);
  // A task can move to a status that has already been visited.
  for (let found = 1; found > 0;) {
    found = 0;
    for (const status of ["scheduled", "pending", "running", "pending"] as const) {
      if (((await deps.counts.current(status)).get(name)?.[status] ?? 0) === 0) continue;
      const { changed, skipped } = await changeAll(deps, { types: [name], status, matches }, change, signal);
      found += changed + skipped;
    }
  }
}

/** Deletes the unfinished tasks that were submitted before the call. */
function purge(call: Call, { name }: Queue): Promise<void> {
  const { deps, request } = call;
  request.deletion = { queue: name };
  const began = deps.now();
  const remove = (task: Task): Promise<void> => deps.service.purge(task.id, getActor(request));
  return changeUnfinished(call, name, (task) => task.submittedAt <= began, remove);
}

/** As in SQS, a retention period applies to existing messages too. Raising it is how a backlog is saved. */
function applyRetention(call: Call, name: string, retention: number): Promise<void> {
  const { deps, request } = call;
  const began = deps.now();
  const getDeadline = (task: Task): number => getEnqueueTime(task) + retention;
  const isOutdated = (task: Task): boolean =>
    task.message !== undefined && task.submittedAt <= began && task.deadline !== getDeadline(task);
  return changeUnfinished(call, name, isOutdated, ({ id }) =>
    deps.service.change(id, (state) => [
      state.task.type === name ? changeDeadline(state, getDeadline(state.task)) : null,
      getActor(request),
    ]),
  );
}

async function getByArn(call: Call, name: string | undefined): Promise<Queue> {
  const queue = await findQueue(call, name ?? "");
  if (queue === undefined)
    throw sqsError("ResourceNotFoundException", `The queue ${name ?? "of this ARN"} does not exist.`);
  return queue;
}

/** @param destination default: the queue that each message came from */
async function moveMessages(call: Call, source: Queue, destination: Queue | undefined): Promise<void> {
  const { deps, request } = call;
  const began = deps.now();
  let withoutSource = 0;
  const move = async ({ id, deadLetter }: Task): Promise<void> => {
    if (destination === undefined && deadLetter === undefined) {
      withoutSource += 1;
      return;
    }
    const { name, retention } = destination ?? (await getByArn(call, deadLetter?.source));
    await deps.service.change(id, (state) => {
      const isWaiting = state.task.type === source.name && state.task.status === "pending";
      return [isWaiting ? redrive(state, name, retention, deps.now()) : null, getActor(request)];
    });
  };
  const matches = (task: Task): boolean => task.queuedAt <= began;
  await changeAll(deps, { status: "pending", types: [source.name], matches }, move, createClientSignal(call.reply));
  if (withoutSource > 0)
    throw invalidParameter(
      `${withoutSource} messages were sent directly to this queue and stay there; set DestinationArn.`,
    );
}
