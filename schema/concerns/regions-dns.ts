/** Options for the shared DNS name that routes clients to a region. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { dnsLabel } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { locksOut } from "../kit/impact.ts";
import { changed, onlyIf, replaced } from "../kit/triggers.ts";

const domainName = () =>
  z
    .string()
    .max(253)
    .regex(
      /^(?:[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z](?:[a-z0-9-]{0,61}[a-z0-9])?$/,
      "a lower-case domain name without a trailing dot",
    );

export const regionsDns = section(
  {
    title: "Global DNS name",
    description: "Route 53 records with a health check for each region. The global stack creates them.",
    decides: ["global"],
  },
  {
    host: option(domainName(), {
      description:
        "DNS name that clients use. It resolves to the primary in standby mode, and to the nearest healthy region in stretched mode.",
      apply: "rolling",
      impact: locksOut(replaced, "clients that use the old name"),
      example: "orders.example.com",
    }),
    readHost: option(domainName().optional(), {
      description:
        "Second DNS name, for reads that may be stale. It resolves to the nearest region whose data is current, even if that is a standby. Regions add it to their certificates. See also load_balancer.geographic.",
      apply: "rolling",
      impact: locksOut(replaced, "clients that use the old name"),
      example: "read.orders.example.com",
    }),
    zone: option(domainName().optional(), {
      description:
        "Name of the public hosted zone for the records, which must be a parent domain of host. The global stack requires zone or zone_id.",
      apply: "hot",
      impact: locksOut(replaced, "clients that resolve the name in the old zone"),
      example: "example.com",
    }),
    createZone: option(z.boolean().default(false), {
      description:
        "Creates the hosted zone instead of looking it up. A new zone is empty, so use it only for a domain without DNS records.",
      apply: "hot",
      impact: "none",
    }),
    zoneId: option(matching(/^Z[A-Z0-9]{1,31}$/, "a hosted zone ID, without /hostedzone/").optional(), {
      description: "ID of the public hosted zone for the records. If it is set, the zone is not looked up by name.",
      apply: "hot",
      impact: locksOut(replaced, "clients that resolve the name in the old zone"),
      example: "Z0123456789ABCDEFGHIJ",
    }),
    certificate: option(z.enum(["kit", "acm"]).optional(), {
      description:
        "Issuer of the certificate that clients see. With acm, each region's Network Load Balancer presents a publicly trusted certificate, which AWS renews. That requires platform: eks. If unset or kit, load_balancer.tls applies.",
      apply: "hot",
      impact: locksOut(
        onlyIf("the old or the new value is `acm`", ({ before, after }) => [before, after].includes("acm"), changed),
        "clients that trust only the old CA",
      ),
      example: "kit",
    }),
    nearest: option(z.record(dnsLabel(), dnsLabel()).default({}), {
      description: "Maps the name of each region that is not on AWS to the nearest AWS region.",
      apply: "hot",
      impact: "none",
      example: { frankfurt: "eu-central-1" },
    }),
    ttl: option(duration({ min: "1s", max: "60s" }).default("30s"), {
      description: "TTL of the DNS records, in whole seconds.",
      apply: "hot",
      impact: "none",
    }),
    checkInterval: option(z.enum(["10s", "30s"]).default("10s"), {
      description: "How often each Route 53 health checker probes a region. Changing it replaces the health checks.",
      apply: "hot",
      impact: "none",
    }),
    failureThreshold: option(z.int().min(1).max(10).default(3), {
      description: "Consecutive results after which a health check changes from healthy to unhealthy, or back.",
      unit: "checks",
      apply: "hot",
      impact: "none",
    }),
  },
);
