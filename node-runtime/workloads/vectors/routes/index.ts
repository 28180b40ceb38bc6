import type { FastifyInstance } from "fastify";
import { acceptJsonFromCurl, acceptRawJson } from "../../../http/json-body.ts";
import { collectionRoutes } from "./collections.ts";
import type { VectorRouteDeps } from "./common.ts";
import { readRoutes } from "./reads.ts";
import { searchRoutes } from "./search.ts";
import { writeRoutes } from "./writes.ts";

export function vectorRoutes(app: FastifyInstance, deps: VectorRouteDeps): void {
  void app.register((scope, _options, done) => {
    acceptJsonFromCurl(scope);
    collectionRoutes(scope, deps);
    readRoutes(scope, deps);
    done();
  });
  void app.register((scope, _options, done) => {
    acceptRawJson(scope);
    writeRoutes(scope, deps);
    searchRoutes(scope, deps);
    done();
  });
}
