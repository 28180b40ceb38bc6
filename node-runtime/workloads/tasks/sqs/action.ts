/** What the SQS actions share: their definition, their input and their queue. */
import { isFifoName, queueNamePattern } from "@quorumkit/schema/internal/workloads/tasks/declaration-rules.ts";
import type { FastifyContextConfig, FastifyReply, FastifyRequest } from "fastify";
import * as z from "zod";
import { getClientOrigin } from "../../../http/client-origin.ts";
import { createClientSignal } from "../../../http/deadlines.ts";
import { resolveRequestedTypes } from "../allowed-types.ts";
import type { BulkOperation } from "../bulk/bulk-operation.ts";
import type { TaskComponents } from "../index.ts";
import { getRedrivePolicy, type QueuePolicy, type TypePolicy } from "../types/type-policy.ts";
import { invalidParameter, sqsError } from "./errors.ts";

export interface Call {
  readonly deps: TaskComponents;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

export interface Action {
  readonly config: FastifyContextConfig;
  readonly run: (call: Call, input: unknown) => Promise<object>;
}

export const manage = { permission: "tasks:manage" };
/** Its duration depends on the number of messages. */
export const manageMessages = { ...manage, untimed: true };

/** The AWS CLI and boto3 repeat a request after 60 s. */
const maxOperationWaitMilliseconds = 45_000;

/** Waits for a bulk operation, but lets a long one continue in the background. */
export function waitForOperation({ deps, reply }: Call, id: string): Promise<BulkOperation> {
  const signals = [createClientSignal(reply), AbortSignal.timeout(maxOperationWaitMilliseconds)];
  return deps.bulk.wait(id, AbortSignal.any(signals));
}

export function defineAction<Shape extends z.ZodRawShape>(
  config: FastifyContextConfig,
  shape: Shape,
  run: (call: Call, input: z.output<z.ZodObject<Shape>>) => Promise<object>,
): Action {
  const schema = z.object(shape);
  return { config, run: (call, input) => run(call, parseInput(schema, input)) };
}

/** @throws ApiProblem */
export function parseInput<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  const parsed = schema.safeParse(input, { reportInput: true });
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const name = issue?.path.join(".").slice(0, 200) ?? "";
  if (issue?.input === undefined) throw missingParameter(name);
  throw invalidParameter(`Value for parameter ${name} is invalid. Reason: ${issue.message}`);
}

export function missingParameter(name: string): Error {
  return sqsError("MissingRequiredParameterException", `The request must contain the parameter ${name}.`);
}

/** A cluster has neither accounts nor AWS regions. Those in a request's URLs and ARNs are ignored. */
export const accountId = "000000000000";

export function formatQueueUrl(request: FastifyRequest, name: string): string {
  return `${getClientOrigin(request)}/${accountId}/${name}`;
}

export function formatQueueArn(name: string): string {
  return `arn:aws:sqs:us-east-1:${accountId}:${name}`;
}

/** Returns undefined if it is not the ARN of a queue. */
export function parseQueueArn(arn: string): string | undefined {
  return /^arn:[^:]+:sqs:[^:]*:[^:]*:([^:]+)$/.exec(arn)?.[1];
}

export interface Queue extends QueuePolicy {
  /** The task type. */
  readonly name: string;
  readonly isFifo: boolean;
  readonly isDeadLetterQueue: boolean;
}

export function toQueue(name: string, policy: TypePolicy): Queue | undefined {
  const { queue, isDeadLetterQueue = false } = policy;
  return queue && { ...queue, name, isFifo: isFifoName(name), isDeadLetterQueue, redrive: getRedrivePolicy(policy) };
}

/** @throws ApiProblem `forbidden` if the credential may not use the type, whether or not the queue exists */
export async function findQueue({ deps, request }: Call, name: string): Promise<Queue | undefined> {
  if (!queueNamePattern.test(name)) return undefined;
  resolveRequestedTypes(request, [name]);
  return toQueue(name, await deps.policies.read(name));
}

/** @param url a queue's URL or name */
export async function getQueue(call: Call, url: string): Promise<Queue> {
  const queue = await findQueue(call, url.slice(url.lastIndexOf("/") + 1));
  if (queue === undefined) throw queueDoesNotExist();
  return queue;
}

export function queueDoesNotExist(): Error {
  return sqsError("QueueDoesNotExist", "The specified queue does not exist.");
}
