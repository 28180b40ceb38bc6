/** Options for authentication: the token and API key providers. */
import * as z from "zod";
import { httpUrl } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { locksOut, weakens } from "../kit/impact.ts";
import {
  assigned,
  changed,
  disabled,
  enabled,
  extended,
  onlyIf,
  raised,
  reduced,
  removed,
  replaced,
} from "../kit/triggers.ts";
import { isCustomHeader, providerRemoved } from "./access-triggers.ts";

const claim = () => matching(/^[A-Za-z0-9_./:-]{1,128}$/, "a claim name: up to 128 letters, digits and _ . / : -");
const text = () => matching(/^[\x20-\x7e]{1,512}$/, "1 to 512 printable ASCII characters");

const providerType = <Type extends string>(type: Type) =>
  option(z.literal(type), {
    description: "Type of the authentication provider: `jwt`, `oauth2` or `api_key`.",
    apply: "hot",
    impact: "none",
  });

const rolesClaim = () =>
  option(claim().default("roles"), {
    description: "Name of the token claim that lists the caller's roles.",
    apply: "hot",
    impact: locksOut(changed, "clients whose tokens have their roles in the old claim"),
  });

const jwtProvider = section(
  {
    title: "JWT provider",
    description: "Accepts bearer tokens that are signed with a shared secret (HS256) or a private key (RS256).",
  },
  {
    type: providerType("jwt"),
    secret: option(z.string().min(1).optional(), {
      description:
        "Shared secret for HS256 signatures, at least 32 bytes long. It also signs the tokens that users get when they log in.",
      apply: "hot",
      impact: locksOut(replaced, "clients with tokens that the old secret has signed"),
      secret: true,
    }),
    algorithm: option(z.enum(["HS256", "RS256"]).default("HS256"), {
      description: "Signature algorithm of the tokens. Tokens that use any other algorithm are rejected.",
      apply: "hot",
      impact: locksOut(changed, "clients whose tokens use the old algorithm"),
    }),
    publicKeyFile: option(absolutePath().optional(), {
      description: "Path of the PEM public key that verifies RS256 signatures.",
      apply: "hot",
      impact: locksOut(replaced, "clients with tokens that only the old keys verify"),
      reads: "file",
      example: "/etc/quorumkit/jwt.pub",
    }),
    jwksUrl: option(httpUrl({ query: true }).optional(), {
      description:
        "URL of the JSON Web Key Set (JWKS) that verifies RS256 signatures. It is fetched again if a token has an unknown key ID.",
      apply: "hot",
      impact: locksOut(replaced, "clients with tokens that only the old keys verify"),
      example: "https://login.example.com/.well-known/jwks.json",
    }),
    tokenLifetime: option(duration({ min: "1m", max: "30d" }).default("1h"), {
      description: "Lifetime of the token that a user gets at login.",
      apply: "hot",
      impact: weakens(raised, "authentication"),
    }),
    issuer: option(text().optional(), {
      description: "Required issuer (`iss` claim) of a token. If unset, any issuer is accepted.",
      apply: "hot",
      impact: [locksOut(assigned, "clients with tokens from other issuers"), weakens(removed, "authentication")],
      example: "ollama-distributed",
    }),
    audience: option(text().optional(), {
      description: "Required audience (`aud` claim) of a token. If unset, any audience is accepted.",
      apply: "hot",
      impact: [locksOut(assigned, "clients with tokens for other audiences"), weakens(removed, "authentication")],
      example: "api-clients",
    }),
    rolesClaim: rolesClaim(),
  },
);

const oauth2Provider = section(
  {
    title: "OAuth2 provider",
    description: "Accepts tokens from an OpenID Connect (OIDC) provider and verifies them with its published keys.",
  },
  {
    type: providerType("oauth2"),
    clientId: option(text(), {
      description: "Client ID of this cluster at the OIDC provider.",
      apply: "hot",
      impact: locksOut(changed, "clients with tokens for the old client ID"),
      example: "ollama",
    }),
    clientSecret: option(z.string().min(1).optional(), {
      description:
        "Client secret of this cluster at the OIDC provider. It is required for the introspection of opaque tokens.",
      apply: "hot",
      impact: locksOut(removed, "clients with opaque tokens"),
      secret: true,
    }),
    providerUrl: option(httpUrl(), {
      description: "URL of the OIDC provider. Its keys are found through OpenID Connect discovery.",
      apply: "hot",
      impact: locksOut(changed, "clients with tokens from the old provider"),
      example: "https://login.example.com",
    }),
    rolesClaim: rolesClaim(),
  },
);

const apiKeyProvider = section(
  { title: "API key provider", description: "Accepts the keys in security.api_keys and security.api_keys_file." },
  {
    type: providerType("api_key"),
    header: option(
      matching(
        /^[A-Za-z][A-Za-z0-9-]{0,63}$/,
        "an HTTP header name: a letter, then up to 63 letters, digits and hyphens",
      ).default("X-API-Key"),
      {
        description: "HTTP header that carries the API key.",
        apply: "hot",
        impact: locksOut(
          onlyIf("it is not the default", ({ before }) => isCustomHeader(before), changed),
          "clients that send the old header",
        ),
      },
    ),
  },
);

const revokedTokens = section(
  {
    title: "Revoked tokens",
    description:
      "Tokens that are rejected before they expire, regardless of their issuer. This does not apply to API keys or the admin token.",
  },
  {
    subjects: option(z.array(z.string().min(1).max(512)).max(10_000).default([]), {
      description: "Subjects (`sub` claim) whose tokens are rejected, including tokens that are issued later.",
      apply: "hot",
      impact: [locksOut(extended(), "clients with those tokens"), weakens(reduced(), "authentication")],
      example: ["ada@example.com"],
    }),
    ids: option(z.array(z.string().min(1).max(512)).max(10_000).default([]), {
      description: "IDs (`jti` claim) of individual tokens that are rejected.",
      apply: "hot",
      impact: [locksOut(extended(), "clients with those tokens"), weakens(reduced(), "authentication")],
      example: ["0b2f6c1e-8d3a-4c55-9f0e-7a1d2b3c4d5e"],
    }),
  },
);

/** The `security.auth` section. */
export const authentication = section(
  {
    title: "Authentication",
    description: "How API clients authenticate. Admin paths require a credential even if authentication is disabled.",
  },
  {
    enabled: option(z.boolean().default(false), {
      description:
        "Requires a credential for every API request except health and readiness checks. In a cluster spec, it defaults to true if other hosts can reach the cluster.",
      apply: "hot",
      impact: [locksOut(enabled, "clients without a credential"), weakens(disabled, "authentication")],
    }),
    providers: option(
      z
        .array(z.discriminatedUnion("type", [jwtProvider, oauth2Provider, apiKeyProvider]))
        .max(8)
        .default([]),
      {
        description:
          "Authentication providers, tried in this order. API keys are accepted even if no provider is listed for them.",
        apply: "hot",
        impact: locksOut(providerRemoved, "the affected clients"),
        entries: { noun: "authentication provider", field: "type" },
      },
    ),
    revokedTokens: revokedTokens.prefault({}),
  },
);
