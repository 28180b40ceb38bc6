/** Gets the expiring passwords of Amazon ECR with the node's AWS credentials, usually those of its role. */
import { ECRClient, GetAuthorizationTokenCommand } from "@aws-sdk/client-ecr";
import type { Dispatcher } from "undici";
import { request } from "../../../common/connections.ts";
import { withDeadline } from "./sharing.ts";

interface SdkRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly method: Dispatcher.HttpMethod;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array;
}

export interface EcrLogin {
  /** The `Authorization` header. */
  readonly authorization: string;
  /** In milliseconds since the epoch. */
  readonly renewAt: number;
}

/** Sends the SDK's requests with the upstream's proxy and CA. */
function createRequestHandler(dispatcher: Dispatcher, signal: AbortSignal) {
  return {
    handle: async ({ protocol, hostname, port, path, method, headers, body }: SdkRequest) => {
      const url = `${protocol}//${hostname}${port === undefined ? "" : `:${port}`}${path}`;
      const response = await request(url, { dispatcher, method, headers, body: body ?? null, signal });
      const { statusCode } = response;
      return { response: { statusCode, headers: response.headers, body: await response.body.bytes() } };
    },
  };
}

/** @throws the SDK's errors */
export async function logInToEcr(
  { region, endpoint }: { region: string; endpoint: string | undefined },
  dispatcher: Dispatcher,
  signal: AbortSignal,
): Promise<EcrLogin> {
  const requestHandler = createRequestHandler(dispatcher, signal);
  const client = new ECRClient({ region, ...(endpoint !== undefined && { endpoint }), requestHandler });
  const { authorizationData } = await withDeadline(client.send(new GetAuthorizationTokenCommand()), signal);
  const { authorizationToken, expiresAt } = authorizationData?.[0] ?? {};
  if (authorizationToken === undefined || expiresAt === undefined) throw new Error("the response has no token");
  return { authorization: `Basic ${authorizationToken}`, renewAt: (Date.now() + expiresAt.getTime()) / 2 };
}
