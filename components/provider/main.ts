/**
 * Entry point of the `quorumkit` provider plugin: nodes as local processes, containers or systemd units, and their shared
 * resources. It also creates the components for programs in other languages.
 */
import { toStateOnlyHandlers, stateOnlyVariable } from "./core/state-only.ts";
import { serve } from "./core/server.ts";
import { handlers } from "./registry.ts";

await serve(process.env[stateOnlyVariable] ? toStateOnlyHandlers(handlers) : handlers, process.argv.slice(2));
