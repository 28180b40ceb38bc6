/** What a lone node is measured against: fastify with one route that has its answer ready. `node bare-fastify.ts <port>`. */
import fastify from "fastify";
import { sampleValue } from "./measure.ts";

const app = fastify();
app.get("/api/v1/kv/*", (_request, reply) => reply.type("application/json").send(sampleValue));
await app.listen({ host: "127.0.0.1", port: Number(process.argv[2]) });
process.stdout.write("ready\n");
