/** The part of Qdrant's REST API that RAG frameworks call. It only translates requests to the workload's services. */
import type { FastifyInstance } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import type { VectorRouteDeps } from "../routes/common.ts";
import { aliasRoutes, collectionRoutes } from "./collection-routes.ts";
import { sendError } from "./errors.ts";
import { routeOptions, sendResult } from "./http.ts";
import { describeUnsupported } from "./input.ts";
import { readRoutes, searchRoutes } from "./read-routes.ts";
import { writeRoutes } from "./write-routes.ts";

/** The response to `GET /`. Clients warn if their minor version differs by more than 1. */
export const versionInfo = { title: "Grape, with a subset of Qdrant's REST API", version: "1.20.0" };

const otherPaths = ["/collections/*", "/snapshots", "/snapshots/*", "/cluster/*", "/telemetry"];
const grpcServices = ["Qdrant", "Collections", "Points", "Snapshots"];

export function qdrantRoutes(app: FastifyInstance, deps: VectorRouteDeps): void {
  app.setErrorHandler(sendError);
  for (const addRoutes of [collectionRoutes, aliasRoutes, readRoutes, searchRoutes, writeRoutes, serviceRoutes])
    addRoutes(app, deps);
  for (const url of [...otherPaths, ...grpcServices.map((service) => `/qdrant.${service}/*`)]) {
    app.route({
      ...routeOptions({ access: "anyone", anyRegion: true, audited: false }),
      method: ["GET", "POST", "PUT", "PATCH", "DELETE"],
      url,
      // A hook responds before the body is read, whatever its type.
      onRequest: ({ method, url: path }, _reply, done) => {
        const isGrpc = url.startsWith("/qdrant.");
        const feature = isGrpc ? "gRPC; set prefer_grpc to false" : `${method} ${path.split("?")[0]?.slice(0, 400)}`;
        const detail = describeUnsupported(feature);
        const headers = isGrpc ? { "grpc-status": "12", "grpc-message": detail } : {};
        done(new ApiProblem("invalid-request", detail, { headers }));
      },
      handler: () => undefined,
    });
  }
}

function serviceRoutes(app: FastifyInstance, { reader }: VectorRouteDeps): void {
  // Qdrant's own distributed mode is off, so clients do not try to manage peers or shards.
  app.get("/cluster", routeOptions(), (_request, reply) => sendResult(reply, { status: "disabled" }));
  const probe = routeOptions({ access: "anyone", anyRegion: true, audited: false });
  for (const name of ["healthz", "livez"]) app.get(`/${name}`, probe, () => `${name} check passed`);
  app.get("/readyz", probe, async () => {
    await reader.requireReady();
    return "all shards are ready";
  });
}
