/** Load generator for the API. It must be cheap, because it shares the cores with the system under test. */
import { randomUUID } from "node:crypto";
import { Connection } from "./connection.ts";
import { generate, kind } from "./generator.ts";
import { sampleValue } from "./measure.ts";

function formatRequest(key: number, host: string): string {
  const head = `/api/v1/kv/bench/${key} HTTP/1.1\r\nhost: ${host}\r\n`;
  if (kind === "read") return `GET ${head}\r\n`;
  const body = kind === "unique" ? uniqueValue(key) : sampleValue;
  return `PUT ${head}content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
}

/** Returns a unique value as long as the sample, which compresses like real records. */
function uniqueValue(key: number): string {
  return JSON.stringify({ id: randomUUID(), name: "benchmark", at: new Date().toISOString(), numbers: [key, 2, 3] });
}

await generate((url) => {
  const { host, port, pathname } = new URL(url);
  // An address with a path names one object in a registry. docker-registry requires Accept for an OCI manifest.
  const pull = `GET ${pathname} HTTP/1.1\r\nhost: ${host}\r\naccept: application/vnd.oci.image.manifest.v1+json\r\n\r\n`;
  let connection: Connection | undefined;
  return (key, done) => {
    connection ??= new Connection(Number(port), (gone) => {
      if (gone === connection) connection = undefined;
    });
    connection.send(pathname === "/" ? formatRequest(key, host) : pull, {
      ended: ({ status, how }) => {
        done(status === 200 && how === "whole");
      },
    });
  };
});
