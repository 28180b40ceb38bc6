/** Lists the routes of an Ollama release. Release builds run gin in release mode, where it does not print them. */
import { readFile } from "node:fs/promises";

/**
 * Go stores strings without terminators, so any prefix of the text after `/api/` or `/v1/` in the binary may be a route. The
 * server identifies the real ones without running them: for an unknown method, they respond with 405 and their methods.
 * @returns routes such as `POST /api/blobs/:param`
 */
export async function listOllamaRoutes(binary: string, url: string): Promise<string[]> {
  const text = await readFile(binary, "latin1");
  const candidates = new Set(["/"]);
  for (const [, run = ""] of text.matchAll(/(?=(\/(?:api|v\d)\/[\w/.-]{1,48}[:*]?))/g)) {
    for (let end = "/v1/x".length; end <= run.length; end += 1) {
      candidates.add(run.slice(0, end).replace(/\/[:*]$/, "/:param"));
    }
  }
  const routes: string[] = [];
  for (const path of candidates) {
    const response = await fetch(url + path, { method: "PROPFIND", redirect: "manual" });
    await response.arrayBuffer();
    if (response.status !== 405) continue;
    routes.push(...(response.headers.get("allow") ?? "").split(", ").map((method) => `${method} ${path}`));
  }
  // Any text matches a parameter, so other candidates match such a route too.
  const hasParameter = (route: string) => routes.includes(route.replace(/[^/]*$/, ":param"));
  return routes.filter((route) => route.endsWith(":param") || !hasParameter(route)).sort();
}
