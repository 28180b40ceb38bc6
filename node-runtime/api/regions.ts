/** `/api/v1/regions`: DNS health checks, requests between regions, and switchover, failover and drill. */
import { Readable } from "node:stream";
import { overviewSchema, positionSchema, regionStatusSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import { regionChecks } from "@quorumkit/schema";
import type { FastifyReply } from "fastify";
import * as z from "zod";
import { onTerminate, terminateRequest } from "../http/access/open-requests.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import { digestReplicatedKeys } from "../regions/replicated-keys.ts";
import { streamReplication } from "../regions/replication-stream.ts";
import {
  digestSchema,
  type StreamLine,
  type Outcome,
  regionsPath,
  unreplicatedWritesSchema,
} from "../regions/schemas.ts";
import type { Regions } from "../regions/index.ts";
import {
  bootstrapAlone,
  runFailoverDrill,
  failOver,
  type ProgressReporter,
  switchOver,
} from "../regions/procedures.ts";
import { clearUnreplicated, listUnreplicated } from "../regions/unreplicated-writes.ts";
import { readState } from "../regions/state.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { evaluateReadiness } from "./health-evaluation.ts";

const tags = ["regions"];
const errorResponses = problemResponses(401, 403, 409, 503);
const ndjsonType = "application/x-ndjson";
const ndjsonResponses = (description: string) => ({
  200: { description, content: { [ndjsonType]: { schema: z.string() } } },
  ...problemResponses(400),
  ...errorResponses,
});

export function regionRoutes(app: App, deps: AppDeps): void {
  dnsCheckRoutes(app, deps);
  inspectionRoutes(app, deps);
  streamRoute(app, deps);
  procedureRoutes(app, deps);
}

/** Rejects the requests of a scope, before their body is read, unless this region is the primary. */
export function requirePrimaryRegion(app: App, { regions }: AppDeps): void {
  if (regions === undefined) return;
  const { roleTracker } = regions.region;
  app.addHook("onRequest", async (request, reply) => {
    const { config } = request.routeOptions;
    if (config.anyRegion === true) return;
    if (request.method !== "GET" && request.method !== "HEAD") {
      if (roleTracker.primaryRevision() === undefined) throw roleTracker.rejection("not-applied");
    } else {
      const allowsStale =
        config.readsReplica === true || (request.query as { consistency?: unknown }).consistency === "stale";
      if (!allowsStale || !roleTracker.state?.position) await roleTracker.confirm();
    }
    if (config.stream !== true && config.waits !== true) return;
    const held = roleTracker.primaryRevision();
    // oxlint-disable-next-line no-restricted-globals -- the timer belongs to one response
    const timer = setInterval(() => {
      if (roleTracker.primaryRevision() !== held) terminateRequest(reply, roleTracker.rejection("not-applied"));
    }, 1_000);
    reply.raw.once("close", () => {
      clearInterval(timer);
    });
  });
}

function dnsCheckRoutes(app: App, deps: AppDeps): void {
  const response = z.object({ ok: z.boolean() });
  const roleTracker = deps.regions?.region.roleTracker;
  const hasQuorum = () => getCluster(deps).raftStatus().leader !== null;
  const checks = [
    [
      regionChecks.primary,
      "Check whether this region accepts writes",
      () => !roleTracker || roleTracker.primaryRevision() !== undefined,
    ],
    [
      regionChecks.readable,
      "Check whether this region has a complete copy of the data",
      () => !roleTracker || Boolean(roleTracker.state?.position),
    ],
    [
      regionChecks.fresh,
      "Check whether this region has a complete copy of the data that lags by at most replication_lag_threshold",
      () => !roleTracker || roleTracker.isFresh,
    ],
  ] as const;
  for (const [path, summary, passes] of checks) {
    app.get(
      path,
      {
        config: { always: true, access: "public", expects503: true },
        schema: { tags, summary, description: "For DNS health checks.", response: { 200: response, 503: response } },
      },
      async (_request, reply) => {
        const ok = (await evaluateReadiness(deps)).ready && hasQuorum() && passes();
        return reply
          .code(ok ? 200 : 503)
          .header("cache-control", "no-store")
          .send({ ok });
      },
    );
  }
}

function inspectionRoutes(app: App, deps: AppDeps): void {
  const routeOptions = <Body extends z.ZodType>(summary: string, response: Body) => ({
    config: { access: "admin", untimed: true, audited: false } as const,
    schema: { tags, summary, response: { 200: response, ...errorResponses } },
  });
  app.get(regionsPath, routeOptions("List all regions as seen by this region", overviewSchema), () =>
    requireRegions(deps).overview(),
  );
  const status = routeOptions("Get this region's status", regionStatusSchema);
  // `pulumi up` reads it with a signed request.
  app.get(`${regionsPath}/status`, { ...status, config: { ...status.config, peers: true } }, () =>
    requireRegions(deps).region.status(),
  );
  app.get(`${regionsPath}/digest`, routeOptions("Get a digest of this region's replicated keys", digestSchema), () =>
    digestReplicatedKeys(requireRegions(deps).region.deps.store),
  );
  app.get(
    `${regionsPath}/set-aside`,
    {
      config: { access: "admin" },
      schema: {
        tags,
        summary: "List this region's unreplicated writes after a failover",
        querystring: z.strictObject({ cursor: z.string().max(100).optional() }),
        response: { 200: unreplicatedWritesSchema, ...problemResponses(400), ...errorResponses },
      },
    },
    ({ query }) => listUnreplicated(requireRegions(deps).region.deps.store, query.cursor),
  );
  app.delete(
    `${regionsPath}/set-aside`,
    {
      config: { access: "admin", untimed: true },
      schema: {
        tags,
        summary: "Discard this region's unreplicated writes",
        querystring: z.strictObject({
          count: z.coerce.number().int().min(0).describe("Number of unreplicated writes that the caller has reviewed"),
        }),
        response: { 200: z.object({ cleared: z.int() }), ...problemResponses(400), ...errorResponses },
      },
    },
    async ({ query: { count } }) => {
      if (await clearUnreplicated(requireRegions(deps).region.deps.store, count)) return { cleared: count };
      throw new ApiProblem(
        "conflict",
        `the number of unreplicated writes is not ${count}, or more are still being collected; list them again`,
      );
    },
  );
}

function streamRoute(app: App, deps: AppDeps): void {
  app.post(
    `${regionsPath}/stream`,
    {
      config: { access: "admin", stream: true },
      schema: {
        tags,
        summary: "Stream all changes after a position to a standby",
        body: z.strictObject({ epoch: z.int(), position: positionSchema.nullable() }),
        response: ndjsonResponses(
          "Changes as newline-delimited JSON. An interrupted stream ends with a line of type error",
        ),
      },
    },
    async ({ body }, reply) => {
      const { store, settings } = requireRegions(deps).region.deps;
      const { state } = await readState(store);
      const { position } = state;
      if (state.role === "standby" || position?.epoch !== body.epoch) {
        throw new ApiProblem("conflict", `${settings().region} is not the primary of epoch ${body.epoch}`);
      }
      const abort = new AbortController();
      reply.raw.once("close", () => {
        abort.abort();
      });
      onTerminate(reply, (problem) => {
        abort.abort(problem);
      });
      const signal = AbortSignal.any([deps.drain, abort.signal]);
      const lines = async function* (): AsyncGenerator<StreamLine, void> {
        try {
          yield* streamReplication(store, { ...state, position }, body.position, signal);
        } catch (error) {
          if (!signal.aborted)
            deps.log.warn({ reason: (error as Error).message }, "the replication stream to a standby ended");
          const { message } = (signal.aborted ? signal.reason : error) as Error;
          yield { type: "error", error: deps.drain.aborted ? "the node is shutting down" : message };
        }
      };
      return sendNdjson(reply, lines());
    },
  );
}

function procedureRoutes(app: App, deps: AppDeps): void {
  const routeOptions = <Body extends z.ZodType>(summary: string, body: Body) => ({
    config: { access: "admin", untimed: true, destructive: true } as const,
    schema: {
      tags,
      summary,
      body,
      response: ndjsonResponses("Newline-delimited JSON: step lines, then an outcome or an error"),
    },
  });
  const run = (
    reply: FastifyReply,
    procedure: (region: Regions["region"], report: ProgressReporter) => Promise<Outcome>,
  ) => {
    const { region } = requireRegions(deps);
    const aborted = new Promise<never>((_resolve, reject) => {
      onTerminate(reply, ({ message }) => {
        reject(new Error(`${message}; check the result with quorumkit regions status`));
      });
    });
    return sendNdjson(
      reply,
      streamProgress((report) => Promise.race([procedure(region, report), aborted]), deps),
    );
  };
  app.post(
    `${regionsPath}/switch`,
    routeOptions(
      "Switch over to a standby without losing writes (send to the primary)",
      z.strictObject({ to: z.string() }),
    ),
    async ({ body }, reply) => run(reply, (region, report) => switchOver(region, body.to, report)),
  );
  app.post(
    `${regionsPath}/fail-over`,
    routeOptions(
      "Fail over to this region from an unavailable primary",
      z.strictObject({ force: z.boolean().default(false) }),
    ),
    async ({ body }, reply) => run(reply, (region, report) => failOver(region, body.force, report)),
  );
  app.post(
    `${regionsPath}/bootstrap`,
    routeOptions(
      "Make the first region the primary before the other regions exist",
      z.strictObject({ force: z.boolean().default(false) }),
    ),
    async ({ body }, reply) => run(reply, (region) => bootstrapAlone(region, body.force)),
  );
  app.post(
    `${regionsPath}/drill`,
    routeOptions(
      "Run a failover drill: give up the primary role, measure the failover, and switch back",
      z.strictObject({}),
    ),
    async (_request, reply) => run(reply, runFailoverDrill),
  );
}

/** The work continues if the client disconnects. A keepalive each second stops proxies from closing the stream. */
function streamProgress(work: (report: ProgressReporter) => Promise<Outcome>, { log }: AppDeps): AsyncIterable<object> {
  const lines = new Readable({ objectMode: true, read: () => undefined });
  // oxlint-disable-next-line no-restricted-globals -- the keepalive of one response
  const timer = setInterval(() => lines.push({}), 1_000).unref();
  let ended = false;
  const report = (step: string): void => {
    log.info({ step }, "regions");
    if (!ended) lines.push({ step });
  };
  void work(report)
    .then(
      (outcome) => lines.push({ outcome }),
      (error: unknown) => lines.push({ error: (error as Error).message }),
    )
    .finally(() => {
      ended = true;
      clearInterval(timer);
      lines.push(null);
    });
  return lines;
}

function sendNdjson(reply: FastifyReply, lines: AsyncIterable<object>): FastifyReply {
  const chunks = async function* () {
    for await (const line of lines) yield `${JSON.stringify(line)}\n`;
  };
  return reply
    .headers({ "content-type": ndjsonType, "cache-control": "no-store", "x-accel-buffering": "no" })
    .send(Readable.from(chunks(), { objectMode: false }));
}

function requireRegions({ regions }: AppDeps): Regions {
  if (regions !== undefined) return regions;
  throw new ApiProblem("no-standbys", "this cluster has no standby regions: regions.mode is not standby");
}
