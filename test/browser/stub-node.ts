/** A stub node that serves the status page's files and API responses chosen by the test. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";

/** The same policy that a node sends (http/app.ts). */
const contentSecurityPolicy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

const directory = join(import.meta.dirname, "../../node-runtime/status-page");
const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".css": "text/css",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};

/** API responses by path. */
export type StubResponses = Record<string, { status: number; body: unknown }>;

export interface StubNode extends AsyncDisposable {
  readonly url: string;
  /** Other paths serve the page's files, or 404. Changes apply from the next request. */
  answers: StubResponses;
}

/** Starts the stub on a free port. */
export async function startStubNode(responses: StubResponses): Promise<StubNode> {
  const stub = { answers: responses };
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? "/", "http://stub");
    const stubbed = stub.answers[pathname];
    response.setHeader("content-security-policy", contentSecurityPolicy);
    if (stubbed !== undefined) {
      response.writeHead(stubbed.status, { "content-type": "application/json" }).end(JSON.stringify(stubbed.body));
      return;
    }
    const file = pathname === "/" ? "index.html" : pathname.slice(1);
    readFile(join(directory, file)).then(
      (text) => response.writeHead(200, { "content-type": types[extname(file)] ?? "text/plain" }).end(text),
      () => response.writeHead(404, { "content-type": "application/json" }).end('{"detail":"there is no such path"}'),
    );
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return Object.assign(stub, {
    url: `http://127.0.0.1:${port}`,
    async [Symbol.asyncDispose]() {
      const closed = once(server, "close");
      server.close();
      server.closeAllConnections();
      await closed;
    },
  });
}
