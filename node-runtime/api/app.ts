/** Wires up the API: plugins, then routes. Does not start listening. */
import fastify, {
  LogController,
  type FastifyInstance,
  type FastifyServerFactory,
  type FastifyServerOptions,
} from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import { parseSize } from "@quorumkit/schema";
import { getWorkload, hasReplicatedData } from "@quorumkit/schema/internal/workloads.ts";
import { acceptConnectionsFirst } from "../http/accept-first.ts";
import { admitConfinedKeys } from "../http/access/principal-limits.ts";
import { trackSlowRequests } from "../load/slow-requests.ts";
import { formationRoutes } from "../cluster/formation/routes.ts";
import { ConnectionLimiter } from "../http/connection-limiter.ts";
import { registerDestructiveRouteChecks } from "../http/destructive-routes.ts";
import { handleClientError, registerErrorHandlers, sendProblem, toProblem } from "../http/error-handlers.ts";
import { acceptJson, acceptJsonFromCurl } from "../http/json-body.ts";
import { getRequestId, createRequestLogger } from "../http/request.ts";
import { registerSecurityHeaders } from "../http/security-headers.ts";
import { registerTrustedProxies, TrustedProxies } from "../http/trusted-proxies.ts";
import { adminNodeRoutes } from "./admin-node.ts";
import { registerAliases } from "./aliases.ts";
import { backupRoutes } from "./backups.ts";
import { clusterChangeRoutes } from "./cluster-changes.ts";
import { clusterRoutes } from "./cluster.ts";
import { configRoutes } from "./config.ts";
import { consensusRoutes } from "./consensus.ts";
import { debugRoutes } from "./debug.ts";
import { type AppDeps, getAdminContext } from "./deps.ts";
import { registerRequestHooks } from "./request-hooks.ts";
import { deletionPauseRoutes } from "./deletion-pause.ts";
import { eventRoutes } from "./events.ts";
import { faultToleranceRoutes } from "./fault-tolerance.ts";
import { healthRoutes } from "./health.ts";
import { heapSnapshotRoutes } from "./heap-snapshot.ts";
import { keyValueRoutes } from "./key-value/routes.ts";
import { watchRoutes } from "./key-value/watch-routes.ts";
import { loadRoutes } from "./load.ts";
import { registerLoadShedding } from "./load-shedding.ts";
import { loginRoutes } from "./login.ts";
import { dataDigestRoutes, readOnlyRoutes } from "./move.ts";
import { registerOpenApi } from "./openapi.ts";
import { p2pRoutes } from "./p2p.ts";
import { pprofRoutes } from "./pprof.ts";
import { predictionRoutes } from "./prediction.ts";
import { probeRoutes } from "./probes.ts";
import { profileRoutes } from "./profile.ts";
import { requirePrimaryRegion, regionRoutes } from "./regions.ts";
import { repairRoutes } from "./repair.ts";
import { statusPageRoutes } from "./status-page.ts";
import { statusRoutes } from "./status.ts";

type AddRoutes = (scope: FastifyInstance, deps: AppDeps) => void | Promise<void>;

/** Each list gets its own Fastify scope, with its own body parsers. */
const scopes: readonly (readonly AddRoutes[])[] = [
  [
    probeRoutes,
    healthRoutes,
    statusRoutes,
    loadRoutes,
    loginRoutes,
    clusterRoutes,
    consensusRoutes,
    eventRoutes,
    adminNodeRoutes,
    p2pRoutes,
    configRoutes,
    faultToleranceRoutes,
    predictionRoutes,
    backupRoutes,
    debugRoutes,
    profileRoutes,
    pprofRoutes,
    heapSnapshotRoutes,
    regionRoutes,
    statusPageRoutes,
    readOnlyRoutes,
    dataDigestRoutes,
    deletionPauseRoutes,
    (scope, { formation }) => {
      formationRoutes(scope, formation);
    },
  ],
  [requirePrimaryRegion, admitConfinedKeys, watchRoutes, keyValueRoutes],
  [acceptJsonFromCurl, clusterChangeRoutes, repairRoutes, moduleAdminRoutes],
  [workloadRoutes],
];

/** Fastify's types accept only the factories of its own compilers. */
const zodCompilers = { buildValidator: () => validatorCompiler, buildSerializer: () => serializerCompiler } as object;

/** Builds the app. `serverFactory` creates its HTTP or HTTPS server; the default is plain HTTP. */
export async function buildApp(deps: AppDeps, serverFactory?: FastifyServerFactory): Promise<FastifyInstance> {
  const { api, network } = deps.config.current;
  const proxies = new TrustedProxies(api.trustedProxies, deps.now);
  deps.config.subscribe(() => {
    proxies.configure(deps.config.current.api.trustedProxies);
  });
  const rewriteUrl = deps.slot.workload.rewriteUrl?.bind(deps.slot.workload);
  const options: FastifyServerOptions = {
    ...(rewriteUrl === undefined ? {} : { rewriteUrl: (request) => rewriteUrl(request.url ?? "/", request) }),
    ...(serverFactory === undefined ? {} : { serverFactory }),
    loggerInstance: deps.log,
    // A log line per request would cost more than the request itself. The error handler logs failures.
    logController: new LogController({ disableRequestLogging: true }),
    childLoggerFactory: createRequestLogger,
    genReqId: getRequestId,
    requestIdHeader: false,
    bodyLimit: parseSize(api.bodyLimit),
    trustProxy: (address: string) => proxies.trusts(address),
    // During shutdown, requests on keep-alive connections are still served before the connection closes.
    return503OnClosing: false,
    clientErrorHandler: handleClientError,
    // If the compilers were set later, Fastify would load its own first.
    schemaController: { compilersFactory: zodCompilers },
    routerOptions: { maxParamLength: 16_384, ignoreTrailingSlash: false },
    frameworkErrors: (error, request, reply) => {
      void sendProblem(toProblem(error), request, reply);
    },
  };
  const app: FastifyInstance = fastify(options);
  acceptJson(app);
  registerErrorHandlers(app);
  registerAliases(app);
  registerTrustedProxies(app, proxies);
  deps.tracing?.traceRequests(app);
  const connections = new ConnectionLimiter(network.maxConcurrentConnections);
  connections.watch(app.server);
  registerRequestHooks(app, deps, connections);
  registerDestructiveRouteChecks(app);
  trackSlowRequests(app, deps.slowRequests);
  registerLoadShedding(app, deps, connections);
  acceptConnectionsFirst(app);
  registerSecurityHeaders(app, api.tls.enabled);
  await registerOpenApi(app, deps);
  for (const scopeRoutes of scopes) {
    await app.register(async (scope) => {
      for (const addRoutes of scopeRoutes) await addRoutes(scope, deps);
    });
  }
  return app;
}

async function moduleAdminRoutes(app: FastifyInstance, deps: AppDeps): Promise<void> {
  for (const { loadAdminRoutes } of deps.workloadModules) {
    const addRoutes = await loadAdminRoutes?.();
    addRoutes?.(app, getAdminContext(deps));
  }
}

function workloadRoutes(app: FastifyInstance, deps: AppDeps): void {
  if (hasReplicatedData(getWorkload(deps.config.current.system).data)) requirePrimaryRegion(app, deps);
  deps.slot.workload.routes(app);
}
