/** Schemas for hosts and service addresses. Each error message describes the expected format. */
import * as z from "zod";
import { matching } from "./matching.ts";

/** Underscores are not valid in hostnames, but resolvers and TLS accept them, and Compose service names often have them. */
const label = String.raw`\w(?:[\w-]*\w)?`;
const name = String.raw`${label}(?:\.${label})*`;
const ipv6 = "(?:[0-9A-Fa-f]{0,4}:){2,8}[0-9A-Fa-f.]*";
const hostBeforePort = String.raw`(?:${name}\.?|\[${ipv6}\])`;

/** A regular expression fragment for 1 to 65535. */
export const portPattern = String.raw`(?:[1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3}|65[0-4]\d{2}|655[0-2]\d|6553[0-5])`;

const anchored = (pattern: string) => new RegExp(`^(?:${pattern})$`);

/** A host name or an IP address, without a port. */
export const hostPattern = anchored(`${name}|${ipv6}`);

/** `host:port`, with an IPv6 address in brackets. */
export const hostAndPortPattern = anchored(`${hostBeforePort}:${portPattern}`);

/** A host name or an IP address, without a port. */
export const host = (expected = "a host name or an IP address, without scheme, port or brackets") =>
  z.string().max(253).regex(hostPattern, expected);

/** A registry host, as it prefixes the names of the registry's contents. */
export const registryHost = () =>
  z
    .string()
    .max(260)
    .regex(
      anchored(`${hostBeforePort}(?::${portPattern})?|${ipv6}`),
      "a host name or an IP address, with or without a port, for example hf.co or registry.example.com:5000",
    );

interface UrlOptions {
  /** Allows a query string, for URLs that are called as is. Other URLs are bases to which paths are appended. */
  query?: boolean;
  /** Allows credentials in the URL. Only for secret options, which are never displayed. */
  password?: boolean;
}

/** An http or https URL. */
export function httpUrl(options: UrlOptions = {}) {
  const user = options.password === true ? "(?:[!$&-.0-;=A-Z_a-z~%]+@)?" : "";
  const query = options.query === true ? String.raw`(?:\?[!$&-;=?-[\]_a-z|~%]*)?` : "";
  const pattern = anchored(`https?://${user}${hostBeforePort}(?::${portPattern})?(?:/[!$&-;=@-Z_a-z~%]*)?${query}`);
  return z.string().regex(pattern, {
    error: ({ input }) =>
      `an http or https URL${describeUrlRequirement(String(input), options)}, for example https://service.example.com`,
  });
}

/** Describes the requirement that a rejected URL violates. */
function describeUrlRequirement(text: string, options: UrlOptions): string {
  const authority = /^https?:\/\/([^/?#]*)/.exec(text)?.[1];
  if (authority === undefined) return "";
  if (authority.includes("@") && options.password !== true) return " without a user name or password";
  if (text.includes("?") && options.query !== true) return " without a query, because paths are appended to it";
  if (text.includes("#")) return " without a fragment (#), which is never sent";
  const [, host = "", port] = /^(?:.*@)?(\[.*\]|[^:]*)(?::(.*))?$/s.exec(authority) ?? [];
  if (!anchored(hostBeforePort).test(host)) return " with a host name or an IP address (IPv6 in brackets)";
  if (port !== undefined && !anchored(portPattern).test(port)) return " with a port from 1 to 65535";
  return " in which spaces and other special characters are percent-encoded";
}

/** An etcd client URL. */
export const etcdUrl = () =>
  matching(
    anchored(`https?://${hostBeforePort}:${portPattern}`),
    "a URL with only a scheme, host and port, for example https://etcd-1:2379",
  );

const imageHost = String.raw`[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)+|localhost|\[${ipv6}\]|[A-Za-z0-9-]+(?=:)`;
const imagePart = "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*";

/** A container image reference in the OCI distribution grammar: registry, repository, tag and digest. */
export const imageName = () =>
  matching(
    anchored(
      String.raw`(?:(?:${imageHost})(?::\d+)?/)?${imagePart}(?:/${imagePart})*(?::\w[\w.-]{0,127})?(?:@[a-z0-9]+:[0-9a-f]{32,})?`,
    ),
    "an image name, [registry/]repository[:tag][@digest], without spaces and with a lower-case repository",
  );
