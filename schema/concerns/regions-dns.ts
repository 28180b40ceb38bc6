/** Options for the shared DNS name that routes clients to a region. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { dnsLabel } from "../kit/string-formats.ts";

const domainName = () =>
  z
    .string()
    .max(253)
    .regex(
      /^(?:[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z](?:[a-z0-9-]{0,61}[a-z0-9])?$/,
      "a domain name in lower case, without a dot at its end",
    );

export const regionsDns = section(
  {
    title: "Shared name of the regions",
    description: "Latency records of Route 53 with a health check for each region, which the global stack makes.",
    decides: ["global"],
  },
  {
    host: option(domainName(), {
      description: "The name that clients use. It leads to the endpoint of the nearest region whose check passes.",
      apply: "rolling",
      example: "orders.example.com",
    }),
    zoneId: option(
      z
        .string()
        .regex(/^Z[A-Z0-9]{1,31}$/, "the id of a hosted zone, without /hostedzone/")
        .optional(),
      {
        description: "Public hosted zone that gets the records. Without it one is made for the domain above host.",
        apply: "hot",
        example: "Z0123456789ABCDEFGHIJ",
      },
    ),
    nearest: option(z.record(dnsLabel(), dnsLabel()).default({}), {
      description: "For regions of the list that aren't on AWS, by their names: the region of AWS that is nearest.",
      apply: "hot",
      example: { frankfurt: "eu-central-1" },
    }),
    ttl: option(duration({ min: "1s", max: "60s" }).default("30s"), {
      description: "How long resolvers keep an answer, in whole seconds.",
      apply: "hot",
    }),
    checkInterval: option(z.enum(["10s", "30s"]).default("10s"), {
      description: "How often each checker asks a region. A change makes new checks.",
      apply: "hot",
    }),
    failureThreshold: option(z.int().min(1).max(10).default(3), {
      description: "Answers in a row after which a check changes its verdict, either way.",
      unit: "checks",
      apply: "hot",
    }),
  },
);
