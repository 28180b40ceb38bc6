/** Options for authentication: the token and API key providers. */
import { z } from "zod";
import { httpUrl } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath } from "../kit/string-formats.ts";

const claim = () =>
  z.string().regex(/^[A-Za-z0-9_./:-]{1,128}$/, "the name of a claim: up to 128 letters, digits and _ . / : -");
const text = () => z.string().regex(/^[\x20-\x7e]{1,512}$/, "1 to 512 printable ASCII characters");

const rolesClaim = () =>
  option(claim().default("roles"), { description: "Claim of a token that lists its roles.", apply: "hot" });

const jwtProvider = section(
  {
    title: "JWT provider",
    description: "Accepts bearer tokens that are signed with a shared secret (HS256) or a private key (RS256).",
  },
  {
    type: option(z.literal("jwt"), { description: "Kind of the provider.", apply: "hot" }),
    secret: option(z.string().min(1).optional(), {
      description:
        "Shared secret of HS256 signatures, at least 32 bytes. Tokens of users who log in are signed with it.",
      apply: "hot",
      secret: true,
    }),
    algorithm: option(z.enum(["HS256", "RS256"]).default("HS256"), {
      description: "How tokens are signed; no other algorithm is accepted.",
      apply: "hot",
    }),
    publicKeyFile: option(absolutePath().optional(), {
      description: "Public key of RS256 signatures, in PEM.",
      apply: "hot",
      reads: "file",
      example: "/etc/quorumkit/jwt.pub",
    }),
    jwksUrl: option(httpUrl({ query: true }).optional(), {
      description:
        "Where the public keys of RS256 signatures are published (JWKS). They are fetched again for an unknown key id.",
      apply: "hot",
      example: "https://login.example.com/.well-known/jwks.json",
    }),
    tokenLifetime: option(duration({ min: "1m", max: "30d" }).default("1h"), {
      description: "How long the token of a user who logged in is good.",
      apply: "hot",
    }),
    issuer: option(text().optional(), {
      description: "Issuer that a token must name. Without it any.",
      apply: "hot",
      example: "ollama-distributed",
    }),
    audience: option(text().optional(), {
      description: "Audience that a token must name. Without it any.",
      apply: "hot",
      example: "api-clients",
    }),
    rolesClaim: rolesClaim(),
  },
);

const oauth2Provider = section(
  {
    title: "OAuth2 provider",
    description: "Accepts tokens of an OpenID Connect provider, checked by its published keys.",
  },
  {
    type: option(z.literal("oauth2"), { description: "Kind of the provider.", apply: "hot" }),
    clientId: option(text(), {
      description: "Id of this cluster at the provider.",
      apply: "hot",
      example: "ollama",
    }),
    clientSecret: option(z.string().min(1).optional(), {
      description: "Secret of this cluster at the provider; needed for opaque tokens, which are looked up there.",
      apply: "hot",
      secret: true,
    }),
    providerUrl: option(httpUrl(), {
      description: "Address of the provider; its keys are found by OpenID Connect discovery.",
      apply: "hot",
      example: "https://login.example.com",
    }),
    rolesClaim: rolesClaim(),
  },
);

const apiKeyProvider = section(
  { title: "API key provider", description: "Accepts the keys of api_keys and api_keys_file." },
  {
    type: option(z.literal("api_key"), { description: "Kind of the provider.", apply: "hot" }),
    header: option(
      z
        .string()
        .regex(
          /^[A-Za-z][A-Za-z0-9-]{0,63}$/,
          "the name of an HTTP header: a letter, then up to 63 letters, digits and hyphens",
        )
        .default("X-API-Key"),
      { description: "Header that carries the key.", apply: "hot" },
    ),
  },
);

const revokedTokens = section(
  {
    title: "Revoked tokens",
    description: "Tokens that are refused before they end, whoever issued them. API keys and the admin token are none.",
  },
  {
    subjects: option(z.array(z.string().min(1).max(512)).max(10_000).default([]), {
      description: "Subjects (`sub`) whose tokens are refused, also those that they get from now on.",
      apply: "hot",
      example: ["ada@example.com"],
    }),
    ids: option(z.array(z.string().min(1).max(512)).max(10_000).default([]), {
      description: "Ids (`jti`) of single tokens that are refused.",
      apply: "hot",
      example: ["0b2f6c1e-8d3a-4c55-9f0e-7a1d2b3c4d5e"],
    }),
  },
);

/** The `security.auth` section. */
export const authentication = section(
  {
    title: "Authentication",
    description: "Who may use the API. Admin paths need a credential whether it is on or not.",
  },
  {
    enabled: option(z.boolean().default(false), {
      description:
        "Refuses every API request without a credential; health and readiness stay open. For a cluster the default is true where others than this machine reach it.",
      apply: "hot",
    }),
    providers: option(
      z
        .array(z.discriminatedUnion("type", [jwtProvider, oauth2Provider, apiKeyProvider]))
        .max(8)
        .default([]),
      {
        description: "What counts as a credential, asked in this order. API keys count without being named here.",
        apply: "hot",
      },
    ),
    revokedTokens: revokedTokens.prefault({}),
  },
);
