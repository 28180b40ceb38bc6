/** The status page at `/`: static files, which ask the API for everything that they show. */
import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, extname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { FastifyInstance } from "fastify";
import type { AppDeps } from "./deps.ts";
import { ApiProblem } from "../http/problem.ts";

const directory = fileURLToPath(new URL("../status-page", import.meta.url));

/** What is served. A library for files would know all types, and cost each node more than a megabyte. */
const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** Adds one route for each file, so that an unknown path stays unknown. */
export function statusPageRoutes(app: FastifyInstance, { config }: AppDeps): void {
  const route = (path: string, file: string, type: string): void => {
    app.get(path, { config: { always: true, access: "public" }, schema: { hide: true } }, async (request, reply) => {
      // Some clients check with `HEAD /` that the server is up.
      if (!config.current.api.statusPage && request.method === "HEAD" && path === "/") return reply.send();
      if (!config.current.api.statusPage) throw new ApiProblem("not-found", "api.status_page is off");
      const content = await readFile(join(directory, file));
      const etag = `"${hash("sha256", content, "base64url")}"`;
      void reply.headers({ "cache-control": "no-cache", etag });
      return request.headers["if-none-match"]?.includes(etag) ? reply.code(304).send() : reply.type(type).send(content);
    });
  };
  for (const file of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
    const type = types[extname(file)];
    if (type === undefined || basename(file).startsWith(".")) continue;
    if (file === "index.html") route("/", file, type);
    route(`/${file.replaceAll(sep, "/")}`, file, type);
  }
}
