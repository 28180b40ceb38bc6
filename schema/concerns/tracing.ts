/** Options for request tracing. */
import * as z from "zod";
import { httpUrl } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { matching } from "../kit/matching.ts";
import { pemCertificate } from "../kit/string-formats.ts";

/** OpenTelemetry's parser treats a semicolon as the start of metadata, and drops the rest of the value. */
const header = String.raw` *[\w.-]+ *=(?:[ !-$&-+\--:<-~]|%[2-7][\dA-Fa-f])+`;

export const tracing = section(
  { title: "Tracing", description: "Request tracing with OpenTelemetry (OTLP)." },
  {
    // Off by default, because every export fails without a collector at the endpoint.
    enabled: option(z.boolean().default(false), {
      description: "Nodes and the load balancer export traces of requests, and add trace IDs to their logs.",
      apply: "rolling",
      impact: "none",
    }),
    sampleRate: option(z.number().min(0).max(1).default(0.1), {
      description: "Fraction of new traces that are exported. A trace that a client has started keeps its decision.",
      apply: "hot",
      impact: "none",
    }),
    // No default in the schema, because nodes of an older release reject a config with an option that they do not know.
    trustClientContext: option(z.boolean().optional(), {
      description:
        "Continues the trace in a client's traceparent header, including its sampling decision. Default: true. If false, each client request starts a new trace, so that clients cannot force sampling.",
      example: false,
      apply: "rolling",
      impact: "none",
    }),
    endpoint: option(httpUrl().default("http://127.0.0.1:4318"), {
      description: "URL of the OTLP/HTTP collector. /v1/traces is appended unless the URL ends with it.",
      apply: "rolling",
      impact: "none",
      env: ["OTEL_EXPORTER_OTLP_ENDPOINT"],
    }),
    headers: option(
      matching(
        new RegExp(`^${header}(?:,${header})*$`),
        "name=value pairs separated by commas, in which commas, semicolons and percent signs are percent-encoded",
      ).optional(),
      {
        description: "Headers for the collector, such as its API key, as name=value pairs separated by commas.",
        apply: "rolling",
        impact: "none",
        secret: true,
        env: ["OTEL_EXPORTER_OTLP_HEADERS"],
        example: "authorization=Bearer%20TOKEN",
      },
    ),
    caCertificate: option(pemCertificate().optional(), {
      description: "The CA certificate (PEM) of an https collector with a private CA.",
      apply: "rolling",
      impact: "none",
      example: "-----BEGIN CERTIFICATE-----…",
    }),
  },
);
