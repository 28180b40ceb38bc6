/** The thread that checks passwords. Hashing is deliberately CPU-intensive and must not block the event loop. */
import { parentPort } from "node:worker_threads";
import { checkPassword } from "../../config/password-hash.ts";
import type { PasswordCheckResponse, PasswordCheckRequest } from "./login.ts";

parentPort?.on("message", ({ id, password, hash }: PasswordCheckRequest) => {
  parentPort?.postMessage({ id, matches: checkPassword(password, hash) } satisfies PasswordCheckResponse);
});
