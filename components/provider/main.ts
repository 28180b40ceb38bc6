/**
 * Entry point of the `quorumkit` provider plugin: nodes as local processes, containers or systemd units, and their shared
 * resources.
 */
import { byStateAlone, byStateVariable } from "./core/by-state.ts";
import { serve } from "./core/server.ts";
import { handlers } from "./registry.ts";

await serve(process.env[byStateVariable] ? byStateAlone(handlers) : handlers, process.argv.slice(2));
