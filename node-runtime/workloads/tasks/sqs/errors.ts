/** Errors in SQS's format and with its codes, because SDKs choose exceptions and retries by them. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { SignatureProblem } from "../../../http/access/sigv4.ts";
import { reportError } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";

export const contentType = "application/x-amz-json-1.0";

const service = "AWS.SimpleQueueService.";

/** By the name in the JSON protocol. `code` is the older name, which boto3 reports. The default status is 400. */
const errors = {
  AccessDeniedException: { code: "AccessDenied", status: 403 },
  BatchEntryIdsNotDistinct: { code: `${service}BatchEntryIdsNotDistinct` },
  BatchRequestTooLong: { code: `${service}BatchRequestTooLong` },
  EmptyBatchRequest: { code: `${service}EmptyBatchRequest` },
  IncompleteSignature: {},
  InternalFailure: { status: 500 },
  InvalidAttributeName: {},
  InvalidAttributeValue: {},
  InvalidBatchEntryId: { code: `${service}InvalidBatchEntryId` },
  InvalidClientTokenId: { status: 403 },
  InvalidMessageContents: {},
  InvalidParameterValueException: { code: "InvalidParameterValue" },
  MessageNotInflight: { code: `${service}MessageNotInflight` },
  MissingAuthenticationToken: { status: 403 },
  MissingRequiredParameterException: { code: "MissingParameter" },
  QueueDeletedRecently: { code: `${service}QueueDeletedRecently` },
  QueueDoesNotExist: { code: `${service}NonExistentQueue` },
  QueueNameExists: { code: "QueueAlreadyExists" },
  ReceiptHandleIsInvalid: { status: 404 },
  RequestExpired: {},
  RequestThrottled: { status: 429 },
  ResourceNotFoundException: { status: 404 },
  ServiceUnavailable: { status: 503 },
  SignatureDoesNotMatch: { status: 403 },
  TooManyEntriesInBatchRequest: { code: `${service}TooManyEntriesInBatchRequest` },
  UnsupportedOperation: { code: `${service}UnsupportedOperation` },
} satisfies Record<string, ErrorType>;

interface ErrorType {
  readonly code?: string;
  readonly status?: number;
}

type ErrorName = keyof typeof errors;

export function sqsError(name: ErrorName, message: string): ApiProblem {
  const { status = 400 }: ErrorType = errors[name];
  return new ApiProblem({ code: name, title: name, status }, message);
}

export function invalidParameter(message: string): ApiProblem {
  return sqsError("InvalidParameterValueException", message);
}

/** For the problems of the node and the workload. A client must retry a conflict and a standby's rejection. */
const namesByStatus: Partial<Record<number, ErrorName>> = {
  401: "InvalidClientTokenId",
  403: "AccessDeniedException",
  409: "ServiceUnavailable",
  415: "UnsupportedOperation",
  421: "ServiceUnavailable",
  429: "RequestThrottled",
  500: "InternalFailure",
};

const namesByCode: Partial<Record<string, ErrorName>> = { declared: "UnsupportedOperation" };

export function describeError(problem: ApiProblem): {
  name: ErrorName;
  code: string;
  status: number;
} {
  const { statusCode } = problem;
  const given = problem instanceof SignatureProblem ? problem.awsCode : (namesByCode[problem.code] ?? problem.code);
  const fallback =
    namesByStatus[statusCode] ?? (statusCode < 500 ? "InvalidParameterValueException" : "ServiceUnavailable");
  const name = Object.hasOwn(errors, given) ? (given as ErrorName) : fallback;
  const { code = name, status = 400 }: ErrorType = errors[name];
  return { name, code, status };
}

export function sendError(error: unknown, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  const problem = reportError(error, request);
  const isLongBatch = problem.statusCode === 413 && request.url === "/sqs/SendMessageBatch";
  const { name, code, status } = describeError(isLongBatch ? sqsError("BatchRequestTooLong", "") : problem);
  const message =
    problem.statusCode === 415
      ? `only the JSON protocol (${contentType}) is supported; upgrade the AWS SDK (see docs/sqs.md)`
      : problem.message;
  void reply.code(status).headers(problem.headers);
  const fault = status < 500 ? "Sender" : "Receiver";
  const isQueryProtocol = request.url === "/sqs/Unsupported" && request.headers["x-amz-target"] === undefined;
  if (isQueryProtocol) {
    const details = `<Type>${fault}</Type><Code>${code}</Code><Message>${escapeXml(message)}</Message>`;
    const requestId = `<RequestId>${escapeXml(request.id)}</RequestId>`;
    return reply.type("text/xml").send(`<ErrorResponse><Error>${details}</Error>${requestId}</ErrorResponse>`);
  }
  void reply.header("x-amzn-query-error", `${code};${fault}`);
  return sendResult(reply, { __type: `com.amazonaws.sqs#${name}`, message });
}

function escapeXml(text: string): string {
  return text.replace(/[<>&]/g, (character) => `&#${character.charCodeAt(0)};`);
}

export function sendResult(reply: FastifyReply, result: object): FastifyReply {
  // Fastify would add a charset to the content type of a string.
  return reply
    .type(contentType)
    .header("x-amzn-requestid", reply.request.id)
    .send(Buffer.from(JSON.stringify(result)));
}
