/** `POST /api/v1/auth/login`: exchanges a password for a token. */
import * as z from "zod";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import type { App, AppDeps } from "./deps.ts";

const loginResponse = z.object({
  token: z.string().describe("Send it as `authorization: Bearer …`"),
  token_type: z.literal("Bearer"),
  expires_at: z.string().describe("RFC 3339"),
  roles: z.array(z.string()),
});

export function loginRoutes(app: App, { login, audit }: AppDeps): void {
  app.post(
    "/api/v1/auth/login",
    {
      config: { access: "anyone" },
      schema: {
        tags: ["auth"],
        summary: "Log in with a password",
        description:
          "The token is valid until it expires or the user's password changes. It always grants the user's current roles. Failed logins are rate-limited by IP address and by user name.",
        body: z.strictObject({ username: z.string().min(1).max(128), password: z.string().min(1).max(1_024) }),
        response: { 200: loginResponse, ...problemResponses(400, 401, 404, 429) },
      },
    },
    async (request, reply) => {
      const { username, password } = request.body;
      const holder = login.isUser(username) ? username : null;
      try {
        const { token, expiresAt, roles } = await login.logIn({ username, password, address: request.ip });
        audit.write(request, { outcome: "ok", status: 200, holder });
        return await reply
          .header("cache-control", "no-store")
          .send({ token, token_type: "Bearer" as const, expires_at: expiresAt.toISOString(), roles: [...roles] });
      } catch (error) {
        if (error instanceof ApiProblem && error.code !== "not-found") {
          audit.write(request, { outcome: error.code, status: error.statusCode, holder });
        }
        throw error;
      }
    },
  );
}
