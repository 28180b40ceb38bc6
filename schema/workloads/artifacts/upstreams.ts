/** The registries that MAIF is a pull-through cache for. */
import * as z from "zod";
import { httpUrl } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { matching } from "../../kit/matching.ts";
import { option, section } from "../../kit/option.ts";
import { pemCertificate, requiredRepositoryPatterns } from "../../kit/string-formats.ts";
import { coversPattern } from "../../kit/covers.ts";
import { deletes, hides, locksOut } from "../../kit/impact.ts";
import { changed, disabled, extended, lowered, narrowed, reduced, removed, replaced } from "../../kit/triggers.ts";

const username = matching(/^[^:\p{Cc}]{1,255}$/u, "a user name without a colon");
const uncachedClients = "clients of the images that are not cached yet";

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
    username: option(username.optional(), {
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
    ecrRegion: option(matching(/^[a-z]{2,4}(?:-[a-z]+){1,2}-\d$/, "an AWS region, for example us-east-1").optional(), {
      description:
        "The region of a private Amazon ECR registry. Nodes then get and renew its password with their AWS role, in place of `username` and `password`.",
      apply: "hot",
      impact: locksOut(replaced, "clients of its private images"),
      example: "us-east-1",
    }),
    ecrEndpoint: option(httpUrl().optional(), {
      description: "URL of the ECR API, for example a VPC or FIPS endpoint. Default: that of `ecr_region`.",
      apply: "hot",
      impact: "none",
      example: "https://ecr-fips.us-east-1.amazonaws.com",
    }),
    proxyUrl: option(httpUrl().optional(), {
      description: "The HTTP proxy for all requests to this registry, its token service and their redirect targets.",
      apply: "hot",
      impact: locksOut(removed, uncachedClients),
      example: "http://proxy.example.com:3128",
    }),
    proxyUsername: option(username.optional(), {
      description: "User name for the proxy.",
      apply: "hot",
      impact: locksOut(removed, uncachedClients),
      example: "maif",
    }),
    proxyPassword: option(z.string().min(1).optional(), {
      description: "Password for the proxy.",
      apply: "hot",
      impact: locksOut(removed, uncachedClients),
      secret: true,
    }),
    caCertificate: option(pemCertificate().optional(), {
      description:
        "CA certificates in PEM format to trust for this registry and its proxy, in addition to the public ones.",
      apply: "hot",
      impact: locksOut(removed, uncachedClients),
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
    keepDeletedTags: option(z.boolean().default(false), {
      description:
        "Keeps serving a cached tag after the registry has deleted it, until `keep_pulled_within` evicts it.",
      apply: "hot",
      impact: deletes(disabled, "the cached tags that the registry has deleted"),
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

/** Returns the URLs that nodes connect to for it, apart from redirect targets. */
export function listEgressUrls(options: UpstreamOptions): string[] {
  const { proxyUrl, ecrRegion, ecrEndpoint = `https://api.ecr.${ecrRegion}.amazonaws.com` } = options;
  if (proxyUrl !== undefined) return [proxyUrl];
  return [getUpstreamUrl(options), ...(ecrRegion === undefined ? [] : [ecrEndpoint])];
}

/** Returns the start of the names of its cached repositories. */
export function getCachePrefix({ registry }: Pick<UpstreamOptions, "registry">): string {
  return `${registry.replace(":", "-")}/`;
}
