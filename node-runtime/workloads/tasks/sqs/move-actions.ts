/** The SQS actions that move dead letters. A message move task is a bulk operation. */
import * as z from "zod";
import { getAllowedTypes, resolveRequestedTypes } from "../allowed-types.ts";
import type { BulkOperation } from "../bulk/bulk-operation.ts";
import { getActor } from "../route-common.ts";
import {
  type Action,
  type Call,
  defineAction,
  findQueue,
  formatQueueArn,
  manage,
  manageMessages,
  parseQueueArn,
  type Queue,
  waitForOperation,
} from "./action.ts";
import { invalidParameter, sqsError } from "./errors.ts";

const SourceArn = z.string();

export const moveActions: Readonly<Record<string, Action>> = {
  StartMessageMoveTask: defineAction(
    manageMessages,
    {
      SourceArn,
      DestinationArn: z.string().optional(),
      MaxNumberOfMessagesPerSecond: z
        .undefined("It is not supported; set a rate limit on the destination's task type")
        .optional(),
    },
    async (call, { SourceArn, DestinationArn }) => {
      const { deps, request } = call;
      const source = await getByArn(call, SourceArn);
      const target = DestinationArn === undefined ? undefined : await getByArn(call, DestinationArn);
      const destination = target?.name;
      if (destination === source.name || target?.isFifo === !source.isFifo)
        throw invalidParameter("The destination must be a different queue of the same type as the source.");
      if (destination === undefined && !source.isDeadLetterQueue)
        throw invalidParameter("Source queue must be configured as a Dead Letter Queue.");
      const scope = { types: [source.name], destination, allowedTypes: getAllowedTypes(request) };
      const { id } = await deps.bulk.start({ action: "redrive", actor: getActor(request), ...scope });
      await waitForOperation(call, id);
      return { TaskHandle: id };
    },
  ),
  ListMessageMoveTasks: defineAction(
    manage,
    { SourceArn, MaxResults: z.int().min(1).max(10).default(1) },
    async (call, { SourceArn, MaxResults }) => {
      const { name } = await getByArn(call, SourceArn);
      const moves = (await call.deps.bulk.list()).filter(
        ({ action, types }) => action === "redrive" && types[0] === name,
      );
      return { Results: moves.slice(0, MaxResults).map(formatMove) };
    },
  ),
  CancelMessageMoveTask: defineAction(manage, { TaskHandle: z.string() }, async ({ deps, request }, { TaskHandle }) => {
    const move = (await deps.bulk.list()).find(({ id, action }) => id === TaskHandle && action === "redrive");
    if (move !== undefined) resolveRequestedTypes(request, move.types);
    if (move?.state !== "running") throw sqsError("ResourceNotFoundException", "No task with this handle is running.");
    return { ApproximateNumberOfMessagesMoved: (await deps.bulk.cancel(move.id)).changed };
  }),
};

async function getByArn(call: Call, arn: string): Promise<Queue> {
  const name = parseQueueArn(arn);
  const queue = await findQueue(call, name ?? "");
  if (queue === undefined)
    throw sqsError("ResourceNotFoundException", `The queue ${name?.slice(0, 80) ?? "of this ARN"} does not exist.`);
  return queue;
}

/** SQS has no count of skipped messages, so a move that has left some behind has failed. */
function formatMove(move: BulkOperation): object {
  const { state, skipped, destination } = move;
  const hasFailed = state === "completed" && skipped > 0;
  return {
    TaskHandle: state === "running" ? move.id : undefined,
    Status: hasFailed ? "FAILED" : state.toUpperCase(),
    SourceArn: formatQueueArn(move.types[0] ?? ""),
    DestinationArn: destination && formatQueueArn(destination),
    ApproximateNumberOfMessagesMoved: move.changed,
    ApproximateNumberOfMessagesToMove: move.candidates ?? undefined,
    FailureReason: hasFailed ? `${skipped} messages were skipped; ${move.reason}` : undefined,
    StartedTimestamp: move.began,
  };
}
