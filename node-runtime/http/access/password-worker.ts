/** The thread that checks passwords. Hashing is deliberately CPU-intensive and must not block the event loop. */
import { serve } from "../../common/worker-rpc.ts";
import { checkPassword } from "../../config/password-hash.ts";

const api = { checkPassword };
export type PasswordApi = typeof api;

serve(api);
