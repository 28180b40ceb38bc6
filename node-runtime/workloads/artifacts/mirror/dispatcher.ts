/** The connections to an upstream and to the hosts that it names, directly or through its HTTP proxy. */
import { getCACertificates } from "node:tls";
import type { UpstreamOptions } from "@quorumkit/schema/internal/workloads/artifacts/upstreams.ts";
import { type Dispatcher, Pool, ProxyAgent } from "undici";
import { createAgent, type NetworkSettings } from "../../../common/connections.ts";
import { sharedLookup } from "../../../common/shared-lookup.ts";

const connectMilliseconds = 5_000;
const poolOptions = {
  headersTimeout: 20_000,
  bodyTimeout: 60_000,
  // Manifests must not queue behind layers.
  connections: null,
  allowH2: false,
};

/** Undefined without a user name. */
export function toBasicAuthorization(username: string | undefined, password = ""): string | undefined {
  return username === undefined ? undefined : `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
}

export function createDispatcher(options: UpstreamOptions, network: NetworkSettings): Dispatcher {
  const { caCertificate, proxyUrl, proxyUsername, proxyPassword } = options;
  const tls = caCertificate === undefined ? {} : { ca: [...getCACertificates(), caCertificate] };
  if (proxyUrl === undefined) {
    return createAgent(network, { ...poolOptions, tls, failoverMilliseconds: connectMilliseconds });
  }
  const token = toBasicAuthorization(proxyUsername, proxyPassword);
  const connect = { ...tls, timeout: connectMilliseconds, lookup: sharedLookup, allowH2: false };
  return new ProxyAgent({
    uri: proxyUrl,
    ...(token !== undefined && { token }),
    proxyTls: connect,
    requestTls: connect,
    factory: (origin, defaults: object) => new Pool(origin, { ...defaults, ...poolOptions }),
    // A request cannot be aborted while it waits for its tunnel.
    clientFactory: (origin, defaults) => new Pool(origin, { ...defaults, headersTimeout: connectMilliseconds }),
  });
}
