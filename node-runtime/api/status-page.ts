/** Serves the status page at `/`: static files that fetch all their data from the API. */
import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, extname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { FastifyInstance } from "fastify";
import type { AppDeps } from "./deps.ts";
import { ApiProblem } from "../http/problem.ts";

const directory = fileURLToPath(new URL("../status-page", import.meta.url));

/** The file types that are served. A static file library would cost each node more than a megabyte. */
const contentTypes: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** Adds one route per file, so that unknown paths still return 404. */
export function statusPageRoutes(app: FastifyInstance, { config, slot }: AppDeps): void {
  const banner = slot.workload.emulation?.banner;
  const route = (path: string, file: string, type: string): void => {
    app.get(path, { config: { always: true, access: "public" }, schema: { hide: true } }, async (request, reply) => {
      if (banner !== undefined && path === "/") {
        void reply.header("vary", "accept");
        if (request.headers.accept?.includes("text/html") !== true) return reply.send(banner);
      }
      // Some clients check with `HEAD /` that the server is up.
      if (!config.current.api.statusPage && request.method === "HEAD" && path === "/") return reply.send();
      if (!config.current.api.statusPage) throw new ApiProblem("not-found", "api.status_page is disabled");
      const content = await readFile(join(directory, file));
      const etag = `"${hash("sha256", content, "base64url")}"`;
      void reply.headers({ "cache-control": "no-cache", etag });
      return request.headers["if-none-match"]?.includes(etag) ? reply.code(304).send() : reply.type(type).send(content);
    });
  };
  for (const file of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
    const type = contentTypes[extname(file)];
    if (type === undefined || basename(file).startsWith(".")) continue;
    if (file === "index.html") route("/", file, type);
    route(`/${file.replaceAll(sep, "/")}`, file, type);
  }
}
