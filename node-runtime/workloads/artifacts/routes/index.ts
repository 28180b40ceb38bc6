import type { FastifyInstance } from "fastify";
import { acceptJsonFromCurl } from "../../../http/json-body.ts";
import { acceptStreams } from "../../../http/streamed-body.ts";
import { adminRoutes, ownershipRoutes } from "./admin.ts";
import { collectionRoutes } from "./collection.ts";
import type { RouteDeps } from "./common.ts";
import { fileRoutes } from "./files.ts";
import { imageRoutes } from "./images.ts";
import { nameRoutes } from "./names.ts";
import { quotaRoutes } from "./quotas.ts";
import { registryRoutes } from "./registry.ts";
import { uploadRoutes } from "./uploads.ts";

/** Each list gets its own scope, with its own body parsers and error format. */
const scopes = [
  [acceptJsonFromCurl, nameRoutes, imageRoutes, fileRoutes, quotaRoutes, ownershipRoutes, collectionRoutes],
  [acceptStreams, uploadRoutes, adminRoutes],
  [registryRoutes],
];

export function artifactRoutes(app: FastifyInstance, deps: RouteDeps): void {
  for (const scopeRoutes of scopes) {
    void app.register((scope, _options, done) => {
      for (const addRoutes of scopeRoutes) addRoutes(scope, deps);
      done();
    });
  }
}
