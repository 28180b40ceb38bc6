import type { WorkloadRoutes } from "../routes.ts";

const tasksPath = "/api/(?:v1/)?tasks";
const header = "x-amz-target";
const sqsAction = "AmazonSQS\\.";

/** Some SDKs post to the queue's URL instead of `/`. */
export const sqsUrlPattern = "/(?:[0-9]{12}/[A-Za-z0-9_.-]+/?)?";

const write = { kind: "write", upstream: "leader", retry: "unsent" } as const;
const noMessages = { contentType: "application/x-amz-json-1.0", body: {} };

export const table: NonNullable<WorkloadRoutes["table"]> = {
  classes: {
    claim: { ...write, pool: "longPolls" },
    // A Celery worker exits if a poll fails. The messages of a lost response become visible again.
    receive: { ...write, pool: "longPolls", retry: "always", fallback: noMessages },
    // A rejected heartbeat or result would make the task run again, which adds to the load.
    report: { ...write, rateLimit: "exempt" },
  },
  matches: [
    { methods: ["POST"], path: `${tasksPath}/claim$`, class: "claim" },
    {
      methods: ["POST"],
      path: `${tasksPath}/(?:complete|[^/]+/(?:heartbeat|complete|fail|release))$`,
      class: "report",
    },
  ],
  operations: {
    url: sqsUrlPattern,
    header,
    matches: [
      { value: `${sqsAction}ReceiveMessage$`, class: "receive" },
      { value: `${sqsAction}(?:DeleteMessage|ChangeMessageVisibility)(?:Batch)?$`, class: "report" },
    ],
  },
};

/** The SDKs retry by the error's name. */
export const rateLimitError: NonNullable<WorkloadRoutes["rateLimitError"]> = {
  header,
  value: sqsAction,
  document: { __type: "com.amazonaws.sqs#RequestThrottled", message: "a limit of the load balancer was exceeded" },
};
