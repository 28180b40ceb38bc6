/** Options for request tracing. */
import { z } from "zod";
import { httpUrl } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";

export const tracing = section(
  { title: "Tracing", description: "Request tracing with OpenTelemetry (OTLP).", planned: true },
  {
    // Off by default, because every export fails without a collector at the endpoint.
    enabled: option(z.boolean().default(false), {
      description: "Exports traces.",
      apply: "rolling",
    }),
    sampleRate: option(z.number().min(0).max(1).default(0.1), {
      description: "Fraction of requests that are traced.",
      apply: "hot",
    }),
    endpoint: option(httpUrl().default("http://127.0.0.1:4318"), {
      description: "URL of the OTLP/HTTP collector.",
      apply: "rolling",
      env: ["OTEL_EXPORTER_OTLP_ENDPOINT"],
    }),
  },
);
