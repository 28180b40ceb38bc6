/** The SQS actions on queues. A queue is a task type whose policy has a `queue` part. */
import { isDeepStrictEqual } from "node:util";
import { isFifoName, queueNamePattern } from "@quorumkit/schema/internal/workloads/tasks/declaration-rules.ts";
import * as z from "zod";
import { anyPermission } from "../../../http/access/permissions.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { getAllowedTypes } from "../allowed-types.ts";
import { openStatuses } from "../bulk/bulk-actions.ts";
import type { BulkRequest } from "../bulk/bulk-operation.ts";
import { getActor, takePage } from "../route-common.ts";
import { isOfType } from "../task.ts";
import { createQueuePolicy } from "../types/type-policy.ts";
import {
  type Action,
  type Call,
  defineAction,
  findQueue,
  formatQueueUrl,
  getQueue,
  manage,
  manageMessages,
  type Queue,
  queueDoesNotExist,
  toQueue,
  waitForOperation,
} from "./action.ts";
import { invalidParameter, sqsError } from "./errors.ts";
import { formatAttributes, parseAttributes } from "./queue-attributes.ts";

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
      if (!queueNamePattern.test(name))
        throw invalidParameter("Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length");
      if (isFifoName(name) && Attributes["FifoQueue"] === undefined)
        throw invalidParameter("A queue name can end in .fifo only if the attribute FifoQueue is true.");
      const { deps, request } = call;
      await findQueue(call, name);
      const attributes = await parseAttributes(call, name, Attributes);
      const created = {
        ...createQueuePolicy(deps.settings().maxPayloadBytes, deps.now()),
        ...attributes,
        tags: checkTags(tags),
      };
      await deps.engine.run((state) => {
        if ([...state.bulkOperations.values()].some(({ deletesQueue, types }) => deletesQueue && types.includes(name)))
          throw sqsError(
            "QueueDeletedRecently",
            "The messages of the deleted queue are still being removed; try again later.",
          );
        deps.policies.change(state, name, getActor(request), (policy) => {
          const existing = toQueue(name, policy);
          if (existing === undefined) return { ...policy, queue: created };
          if (isDeepStrictEqual(comparable({ ...existing, ...attributes }), comparable(existing))) return policy;
          throw sqsError("QueueNameExists", "A queue already exists with the same name and different attributes.");
        });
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
    await call.deps.policies.update(name, getActor(call.request), (policy) => {
      if (policy.queue === undefined) throw queueDoesNotExist();
      // A redrive policy, even an empty one, replaces the type's dead-letter queue.
      const deadLetterQueue = "redrive" in attributes ? undefined : policy.deadLetterQueue;
      return { ...policy, deadLetterQueue, queue: { ...policy.queue, ...attributes, modifiedAt: call.deps.now() } };
    });
    for (const { id, action, types, state } of attributes.retention === undefined ? [] : await call.deps.bulk.list())
      if (action === "set-retention" && state === "running" && types.includes(name)) await waitForOperation(call, id);
    return {};
  }),
  ListQueueTags: defineLookup({}, { QueueUrl }, async (call, input) => {
    const { tags: Tags } = await getQueue(call, input.QueueUrl);
    return Object.keys(Tags).length === 0 ? {} : { Tags };
  }),
  TagQueue: defineAction(manage, { QueueUrl, Tags: tags }, (call, input) =>
    updateTags(call, input.QueueUrl, (current) => checkTags({ ...current, ...input.Tags })),
  ),
  UntagQueue: defineAction(manage, { QueueUrl, TagKeys: z.array(z.string()) }, (call, input) =>
    updateTags(call, input.QueueUrl, (current) =>
      Object.fromEntries(Object.entries(current).filter(([key]) => !input.TagKeys.includes(key))),
    ),
  ),
  PurgeQueue: defineAction(manageMessages, { QueueUrl }, async (call, input) => {
    const { engine, policies, bulk } = call.deps;
    const { name, isFifo } = await getQueue(call, input.QueueUrl);
    const { id, actor } = await bulk.start(createPurge(call, name));
    if (isFifo)
      await engine.run((state) => {
        const { queue, ...policy } = state.limits.getPolicy(name);
        if (queue !== undefined) policies.set(state, name, actor, { ...policy, queue: { ...queue, purgeId: id } });
      });
    await waitForOperation(call, id);
    return {};
  }),
  DeleteQueue: defineAction(manageMessages, { QueueUrl }, async (call, input) => {
    const { engine, policies, bulk } = call.deps;
    const queue = await getQueue(call, input.QueueUrl);
    const purge = createPurge(call, queue.name);
    const { id } = await engine.run((state) => {
      policies.change(state, queue.name, purge.actor, (policy) => {
        if (policy.queue === undefined) throw queueDoesNotExist();
        return { ...policy, queue: undefined, paused: undefined, isDeadLetterQueue: undefined };
      });
      return bulk.begin(state, { ...purge, deletesQueue: true });
    });
    await waitForOperation(call, id);
    return {};
  }),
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
  const names = [...(await deps.policies.all())].flatMap(([name, policy]) => {
    const queue = toQueue(name, policy);
    return queue !== undefined && isOfType(allowed, name) && matches(queue) ? [name] : [];
  });
  const { page, nextCursor } = takePage(names, { limit, cursor });
  return { urls: page.map((name) => formatQueueUrl(request, name)), NextToken: nextCursor ?? undefined };
}

async function updateTags(call: Call, url: string, change: (current: Queue["tags"]) => Queue["tags"]): Promise<object> {
  const { name } = await getQueue(call, url);
  await call.deps.policies.update(name, getActor(call.request), (policy) => {
    if (policy.queue === undefined) throw queueDoesNotExist();
    return { ...policy, queue: { ...policy.queue, tags: change(policy.queue.tags) } };
  });
  return {};
}

/** Neither the spelling of an ARN nor an unset field counts. */
function comparable({ redrive, ...queue }: Queue): object {
  const fields = Object.entries<unknown>(queue).filter(([, value]) => value !== undefined);
  return [Object.fromEntries(fields), redrive?.type, redrive?.maxAttempts];
}

/** Returns the operation that deletes the queue's unfinished tasks. */
function createPurge({ request }: Call, name: string): BulkRequest {
  request.deletion = { queue: name };
  return { action: "delete", actor: getActor(request), types: [name], statuses: openStatuses };
}
