/** Ollama's routes that the gateway deliberately does not serve, because they act for one server's ollama.com account. */
import type { FastifyInstance } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";

/** Maps each path to its feature. */
export const omittedRoutes: Readonly<Record<string, string>> = {
  "/api/me": "ollama.com accounts",
  "/api/signout": "ollama.com accounts",
  "/api/user/keys/:encodedKey": "ollama.com accounts",
  "/api/balance": "ollama.com accounts",
  "/api/usage": "ollama.com accounts",
  "/api/experimental/model-recommendations": "model recommendations from ollama.com",
  "/api/experimental/web_search": "web search through ollama.com",
  "/api/experimental/web_fetch": "web fetch through ollama.com",
};

/** Responds with 404 rather than 501, which clients would retry and the availability SLO would count. */
export function registerOmittedRoutes(app: FastifyInstance): void {
  for (const [path, feature] of Object.entries(omittedRoutes)) {
    app.all(path, { schema: { hide: true }, config: { access: "public", bare: true } }, () => {
      throw new ApiProblem("not-found", `this gateway does not support ${feature}; call an Ollama server directly`);
    });
  }
}
