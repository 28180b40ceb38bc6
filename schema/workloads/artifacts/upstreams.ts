/** The registries that MAIF is a pull-through cache for. */
import * as z from "zod";
import { httpUrl } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { matching } from "../../kit/matching.ts";
import { option, section } from "../../kit/option.ts";
import { pemCertificate, requiredRepositoryPatterns } from "../../kit/string-formats.ts";
import { coversPattern } from "../../kit/covers.ts";
import { deletes, hides, locksOut } from "../../kit/impact.ts";
import { changed, extended, lowered, narrowed, reduced, removed } from "../../kit/triggers.ts";

export const upstream = section(
  { title: "Upstream registry", description: "A registry whose content is fetched on the first pull, and cached." },
  {
    registry: option(
      matching(
        /^(?=.{1,100}$)[a-z0-9]+(?:(?:\.|-+)[a-z0-9]+)*(?::\d{1,5})?$/,
        "a registry as in an image name, for example docker.io or registry.example.com:5000",
      ),
      {
        description:
          "The registry as image names spell it. Its content is cached under this prefix, with `-` in place of `:`.",
        apply: "hot",
        impact: "none",
        example: "docker.io",
      },
    ),
    url: option(httpUrl().optional(), {
      description: "Its URL, without `/v2`. Default: the registry over HTTPS; for docker.io, registry-1.docker.io.",
      apply: "hot",
      impact: hides(changed, "the cached tags that the new URL does not have"),
      example: "https://mirror.example.com",
    }),
    username: option(matching(/^[^:\p{Cc}]{1,255}$/u, "a user name without a colon").optional(), {
      description: "User name for the registry.",
      apply: "hot",
      impact: locksOut(removed, "clients of its private images"),
      example: "acme",
    }),
    password: option(z.string().min(1).optional(), {
      description:
        "Password or access token for the registry. Every client that may pull from the cache benefits from it.",
      apply: "hot",
      impact: locksOut(removed, "clients of its private images"),
      secret: true,
    }),
    caCertificate: option(pemCertificate().optional(), {
      description: "CA certificates in PEM format to trust for this registry, in addition to the public ones.",
      apply: "hot",
      impact: locksOut(removed, "clients of the images that are not cached yet"),
      example: "-----BEGIN CERTIFICATE-----…",
    }),
    repositories: option(requiredRepositoryPatterns().optional(), {
      description: "The registry's repositories that may be fetched. Default: all.",
      apply: "hot",
      impact: locksOut(narrowed(coversPattern), "clients of its other repositories"),
      example: ["library/*"],
    }),
    unprefixedRepositories: option(requiredRepositoryPatterns().optional(), {
      description:
        "Names that stand for this registry's repositories without the prefix, as Docker's `registry-mirrors` needs. In the registry API, they hide local repositories.",
      apply: "hot",
      impact: [
        hides(extended(coversPattern), "the local repositories with those names"),
        locksOut(reduced(coversPattern), "clients that pull those names"),
      ],
      example: ["library/*"],
    }),
    tagTtl: option(duration({ min: "0s", max: "30d" }).default("1m"), {
      description: "How long a node serves a cached tag before it asks the registry again.",
      apply: "hot",
      impact: "none",
    }),
    keepPulledWithin: option(duration({ min: "1s", max: "36500d" }).default("30d"), {
      description: "Cached content is evicted if it has not been pulled within this time.",
      apply: "hot",
      impact: deletes(lowered, "cached images sooner"),
    }),
  },
);

export type UpstreamOptions = z.output<typeof upstream>;

export function getUpstreamUrl({ registry, url }: Pick<UpstreamOptions, "registry" | "url">): string {
  return url?.replace(/\/+$/, "") ?? `https://${registry === "docker.io" ? "registry-1.docker.io" : registry}`;
}

/** Returns the start of the names of its cached repositories. */
export function getCachePrefix({ registry }: Pick<UpstreamOptions, "registry">): string {
  return `${registry.replace(":", "-")}/`;
}
